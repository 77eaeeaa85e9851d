/**
 * The recovery plan. It is journaled before it runs, so that a recovery can be completed after a crash at any point.
 */
import { z } from 'zod';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { checkedRole, checkEdit } from './check-edit.js';
import type { RecoveredMember } from './member-records.js';

/**
 * - `rewrite`: this member's data becomes the cluster's data, with new addresses and roles.
 * - `load`: this member adopts the data that another member rewrote, which is unpacked in `recovery_db/`.
 */
export interface RecoveryPlan {
  readonly kind: 'rewrite' | 'load';
  /** This member's ID. */
  readonly self: bigint;
  /** The new member list, including this member. */
  readonly members: readonly RecoveredMember[];
  /** The members that are permanently lost. */
  readonly lost?: readonly LostMember[] | undefined;
  /** The digest of the archive that a `load` has unpacked. Earlier releases did not record it. */
  readonly archive?: string | undefined;
  /** Whether a `rewrite` first cuts off the log before its damage. */
  readonly discardsDamage?: boolean | undefined;
}

/** A member that is no longer trusted. Its certificate is replaced by one whose private key was discarded. */
export interface LostMember {
  readonly name: string;
  /** PEM. */
  readonly certificate: string;
}

/** One step of a plan. It must be idempotent, because all steps run again after a crash until the plan is removed. */
export interface RecoveryStep {
  /** A description for logs and tests. */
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
  discardsDamage: z.boolean().optional(),
});

/** Once it has begun, the recovery will be completed even after a crash. */
export const recoveryJournal = new Journal({
  entry: STATE_LAYOUT.recoveryJournal,
  format: { parse: parsePlan, stringify: formatPlan },
  onCorrupt: {
    action: 'fail',
    reason:
      'it records an interrupted recovery, but is corrupt; restore the directory "database" from its db_backup ' +
      'archive, delete this file, and run the recovery again',
  },
});

function parsePlan(text: string): RecoveryPlan {
  const { kind, self, members, lost, archive, discardsDamage } = planSchema.parse(JSON.parse(text));
  if (!members.some(({ id }) => id === self)) throw new Error('The plan does not list this member');
  return { kind, self, members: checkEdit(members, members), lost, archive, discardsDamage };
}

function formatPlan(plan: RecoveryPlan): string {
  const { kind, self, lost, archive, discardsDamage } = plan;
  const members = plan.members.map((member) => ({ ...member, id: String(member.id) }));
  return `${JSON.stringify({ kind, self: String(self), members, lost, archive, discardsDamage }, null, 2)}\n`;
}

/** Runs the steps of a plan that has been written. The last step removes the plan. */
export async function runSteps(steps: readonly RecoveryStep[]): Promise<void> {
  for (const step of steps) await step.run();
}
