/** The dependencies that a member's cluster operations share. */
import { isDeepStrictEqual } from 'node:util';
import type { DqliteClient, LeaderConnector } from '../client/index.js';
import type { LeaderSearch } from '../client/leader/leader-search.js';
import type { Dial, NodeInfo } from '../values.js';
import type { NodeDirectory } from './files/index.js';
import type { LeaderSession } from './leader-session.js';
import type { DeclaredWeight } from './leadership/declared-weight.js';
import type { LeadershipPolicy } from './leadership/policy.js';
import type { AppEvent, ResolvedOptions } from './options.js';
import type { Prober } from './probe.js';
import type { MemberState, RoleStep, RoleTargets } from './roles/index.js';

export interface MemberContext {
  /** This node's id. It changes when the node is replaced, during which no round runs. */
  id: bigint;
  /** This node's address. */
  readonly address: string;
  readonly options: ResolvedOptions;
  readonly directory: NodeDirectory;
  /** The member list that a leader last reported, as in `cluster.yaml`. Change it with {@link storeMembers}. */
  members: readonly NodeInfo[];
  readonly connector: LeaderConnector;
  /** The search of `connector`, which the member's clients share. */
  readonly search: LeaderSearch;
  /** Reaches every node, including this one. */
  readonly dial: Dial;
  readonly prober: Prober;
  readonly weight: DeclaredWeight;
  policy: LeadershipPolicy;
  readonly emit: (event: AppEvent) => void;
  readonly clients: Set<DqliteClient>;
}

/** Stores a newer member list. The file is written only if the list has changed. */
export async function storeMembers(
  context: MemberContext,
  members: readonly NodeInfo[],
): Promise<void> {
  if (isDeepStrictEqual(members, context.members)) return;
  await context.directory.writeServers(members);
  context.members = members;
}

/** The target number of members in each role. */
export async function targetsFor(
  { options }: MemberContext,
  members: readonly NodeInfo[],
  signal: AbortSignal,
): Promise<RoleTargets> {
  const voters = (await options.currentVoters?.(members, signal)) ?? options.voters;
  return { voters, standBys: options.standBys };
}

/** Applies a role change, and emits an event for it. */
export async function takeStep(
  { emit }: MemberContext,
  session: LeaderSession,
  step: RoleStep,
): Promise<MemberState> {
  const member = await session.take(step);
  const { id, address } = member;
  emit({ type: 'role-changed', id, address, role: step.role, reason: step.reason });
  return { ...member, role: step.role };
}
