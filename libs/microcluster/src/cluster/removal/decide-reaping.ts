/**
 * Reaping is the leader's removal of members that never finished joining, and of Raft nodes that have no row in the
 * member table. This file decides which of these suspects to remove, from the records and from how long each has been a
 * suspect.
 */
import type { NodeInfo } from '@microcluster/dqlite';
import type { MemberRow } from '../../database/tables/members-table.js';
import { canonicalAddress } from '../../protocol/address.js';
import { isZeroTime } from '../../protocol/time.js';

/** The grace periods of a suspect, in milliseconds. */
export interface GracePeriods {
  /** For a suspect that is only in the member table, or only in the Raft configuration. */
  readonly absentMs: number;
  /** For a suspect that is in both, but never completed its join. */
  readonly unfinishedMs: number;
}

export interface ReapingInput {
  /** The address of the leader, which makes the decision. */
  readonly self: string;
  readonly rows: readonly Pick<MemberRow, 'id' | 'name' | 'address' | 'heartbeat'>[];
  readonly nodes: readonly Pick<NodeInfo, 'id' | 'address'>[];
  /** When each suspect was first seen, by key, in milliseconds of a monotonic clock. */
  readonly since: ReadonlyMap<string, number>;
  readonly now: number;
  readonly gracePeriods: GracePeriods;
  /** The names of joiners that are known to have rolled back. They get no grace period. Default: none. */
  readonly abandoned?: ReadonlySet<string>;
}

/** An orphaned node, or a member that never finished joining. */
export interface Suspect {
  readonly key: string;
  readonly address: string;
  /** `undefined` for a node without a row. */
  readonly name: string | undefined;
  readonly nodeId: bigint | undefined;
}

export interface ReapingDecision {
  /** Pass this to the next call. */
  readonly since: ReadonlyMap<string, number>;
  /** Suspects whose grace period has expired. A suspect with a row in the member table is kept if it is alive. */
  readonly due: readonly Suspect[];
  /** Suspects within their grace period, which restarts if they are alive. */
  readonly early: readonly Suspect[];
}

/**
 * A member writes its first heartbeat when its join completes, so a row without one belongs to a join that is in
 * progress or has died. A node without a row was left by a failed join or an interrupted removal. Pure.
 */
export function decideReaping(input: ReapingInput): ReapingDecision {
  const since = new Map<string, number>();
  const due: Suspect[] = [];
  const early: Suspect[] = [];
  for (const suspect of suspectsOf(input)) {
    const first = input.since.get(suspect.key) ?? input.now;
    since.set(suspect.key, first);
    const isAbandoned = suspect.name !== undefined && input.abandoned?.has(suspect.name) === true;
    const hasExpired = input.now - first >= gracePeriodOf(suspect, input.gracePeriods);
    (isAbandoned || hasExpired ? due : early).push(suspect);
  }
  return { since, due, early };
}

/**
 * Checks a suspect against newer records. It may have completed its join, or another joiner may have taken its name and
 * address. Pure.
 */
export function isStillSuspect(
  { key }: Pick<Suspect, 'key'>,
  records: Pick<ReapingInput, 'self' | 'rows' | 'nodes'>,
): boolean {
  return [...suspectsOf(records)].some((suspect) => suspect.key === key);
}

function* suspectsOf({
  self,
  rows,
  nodes,
}: Pick<ReapingInput, 'self' | 'rows' | 'nodes'>): Generator<Suspect> {
  const own = canonicalAddress(self);
  const members = rows.map((row) => ({ ...row, address: canonicalAddress(row.address) }));
  // Ignore a table that lacks the leader. Its rows were deleted by hand, and all members would be reaped.
  if (!members.some(({ address }) => address === own)) return;
  const replicas = nodes.map((node) => ({ ...node, address: canonicalAddress(node.address) }));
  for (const { id, name, address, heartbeat } of members) {
    if (address === own || !isZeroTime(heartbeat)) continue;
    const nodeId = replicas.find((node) => node.address === address)?.id;
    yield { key: `row ${id}`, name, address, nodeId };
  }
  for (const { id, address } of replicas) {
    if (address === own || members.some((member) => member.address === address)) continue;
    yield { key: `node ${id}`, name: undefined, address, nodeId: id };
  }
}

/** A suspect that is in both records has made progress, and gets the longer period. */
function gracePeriodOf({ name, nodeId }: Suspect, gracePeriods: GracePeriods): number {
  return name !== undefined && nodeId !== undefined
    ? gracePeriods.unfinishedMs
    : gracePeriods.absentMs;
}
