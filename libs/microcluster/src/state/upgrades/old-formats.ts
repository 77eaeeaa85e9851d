/** The formats of earlier releases, each with its conversion to the current one. */
import { z } from 'zod';
import { STATE_LAYOUT } from '../layout.js';

type Stored = Readonly<Record<string, unknown>>;

export interface FileUpgrade {
  /** A JSON file at the top of the state directory. */
  readonly entry: { readonly name: string; readonly mode: number };
  /** Only adds missing fields, so that it is idempotent, and the previous release still reads the result. */
  readonly upgrade: (stored: Stored) => Stored;
}

export const storedSchema = z.record(z.string(), z.unknown());

export const FILE_UPGRADES: readonly FileUpgrade[] = [
  {
    entry: STATE_LAYOUT.repairs,
    upgrade: (history) => ({
      ...history,
      repairs: z.array(storedSchema).parse(history['repairs']).map(withRepairKind),
    }),
  },
  {
    entry: STATE_LAYOUT.moveJournal,
    upgrade: (move) => (move['method'] === 'repair' ? withRepairKind(move) : move),
  },
  { entry: STATE_LAYOUT.initializationJournal, upgrade: withHookProgress },
];

/** Version 0.4 stores only the description of a repair's cause. */
function withRepairKind(repair: Stored): Stored {
  const isOutdated = repair['damage'] === 'its outdated files have filled the disk';
  return { kind: isOutdated ? 'outdated' : 'damaged', ...repair };
}

/**
 * Version 0.4 does not count the attempts of `preRemove`. Neither 0.4 nor 0.5 records whether the `preInit` hooks have
 * accepted the machine, but a joiner contacts the cluster only after they have.
 */
function withHookProgress(journal: Stored): Stored {
  return { cleanupAttempts: 3, ...('asked' in journal && { isAccepted: true }), ...journal };
}
