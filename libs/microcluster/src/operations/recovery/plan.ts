/** What a recovery has decided to do, on disk before it is done, so that a crash at any point leaves it to be completed. */
import { z } from 'zod';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { checkedRole, checkEdit } from './check-edit.js';
import type { RecoveredMember } from './member-records.js';

/**
 * - `rewrite`: this member's data becomes the cluster's, with new addresses and roles;
 * - `load`: this member takes over the data that another one has rewritten, which waits in `recovery_db/`.
 */
export interface RecoveryPlan {
  readonly kind: 'rewrite' | 'load';
  /** Identifier of this member. */
  readonly self: bigint;
  /** All members as they will be, this one included. */
  readonly members: readonly RecoveredMember[];
  /** Those of them that are lost for good. */
  readonly lost?: readonly LostMember[] | undefined;
  /** The digest of the archive that a `load` has unpacked. Plans of earlier releases have none. */
  readonly archive?: string | undefined;
}

/** A member that is a stranger from now on: its certificate is replaced by one to which nobody has the key. */
export interface LostMember {
  readonly name: string;
  /** PEM. */
  readonly certificate: string;
}

/** One step of a plan; after a crash it is run again from its beginning, as all are until the plan is gone. */
export interface RecoveryStep {
  /** What it does, for logs and tests. */
  readonly name: string;
  run(): Promise<void>;
}

const planSchema = z.object({
  kind: z.enum(['rewrite', 'load']),
  self: z.string().transform(BigInt),
  members: z.array(
    z.object({
      id: z.string().transform(BigInt),
      address: z.string(),
      role: z.string().transform(checkedRole),
      name: z.string(),
    }),
  ),
  lost: z.array(z.object({ name: z.string(), certificate: z.string() })).optional(),
  archive: z.string().optional(),
});

const journal = new Journal({
  entry: STATE_LAYOUT.recoveryJournal,
  format: { parse: parsePlan, stringify: formatPlan },
  onCorrupt: {
    action: 'fail',
    reason:
      'it says that a recovery was interrupted, but not which; restore the directory "database" from its db_backup archive, delete this file and repeat the recovery',
  },
});

function parsePlan(text: string): RecoveryPlan {
  const { kind, self, members, lost, archive } = planSchema.parse(JSON.parse(text));
  if (!members.some(({ id }) => id === self)) throw new Error('it is not about this member');
  return { kind, self, members: checkEdit(members, members), lost, archive };
}

function formatPlan(plan: RecoveryPlan): string {
  const { kind, self, lost, archive } = plan;
  const members = plan.members.map((member) => ({ ...member, id: String(member.id) }));
  return `${JSON.stringify({ kind, self: String(self), members, lost, archive }, null, 2)}\n`;
}

/** Writes the plan; from now on it will be carried out. */
export async function writePlan(stateDir: string, plan: RecoveryPlan): Promise<void> {
  await journal.begin(stateDir, plan);
}

/**
 * The plan that is being carried out, if there is one.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` when it is damaged
 */
export async function readPlan(stateDir: string): Promise<RecoveryPlan | undefined> {
  return journal.pending(stateDir);
}

/** The plan was carried out. */
export async function removePlan(stateDir: string): Promise<void> {
  await journal.end(stateDir);
}

/** Carries out a plan that is on the disk. The last of its steps removes it. */
export async function runSteps(steps: readonly RecoveryStep[]): Promise<void> {
  for (const step of steps) await step.run();
}
