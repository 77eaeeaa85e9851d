/** Why a member replaces files of its database. It is stored in `repairs.json` and `moving.json`, and reported to the doctor. */
import { z } from 'zod';

export interface RepairCause {
  /** `outdated` files are intact, but leave no room to catch up with the leader. */
  readonly kind: 'damaged' | 'outdated';
  /** A description for the operator. */
  readonly damage: string;
}

export const OUTDATED_FILES: RepairCause = {
  kind: 'outdated',
  damage: 'its outdated files have filled the disk',
};

export const damaged = (damage: string): RepairCause => ({ kind: 'damaged', damage });

/** Read the result with {@link causeOf}. */
export const storedCauseSchema = z.object({ kind: z.string(), damage: z.string() });

/** An unknown kind counts as damage, for which the member keeps the old files. */
export function causeOf({ kind, damage }: z.output<typeof storedCauseSchema>): RepairCause {
  return { kind: kind === 'outdated' ? kind : 'damaged', damage };
}
