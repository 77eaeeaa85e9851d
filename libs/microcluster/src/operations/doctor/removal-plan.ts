/** Predicts how removing a member would affect the quorum and the roles. Pure. */
import { voterCountFor } from '@microcluster/dqlite/internal';
import { noLeader, REMOVAL_NEEDS_QUORUM } from '../../errors/no-leader.js';
import { DEFAULT_VOTERS } from '../../settings/setting-types.js';

/** A member, according to the member table and the Raft configuration. */
export interface PlannedMember {
  readonly name: string;
  readonly address: string;
  /** `voter`, `stand-by`, `spare`, `PENDING` or empty. */
  readonly role: string;
  readonly isOnline: boolean;
  readonly isWitness?: boolean;
  /** Whether it does not store new entries in time. */
  readonly isBehind?: boolean;
}

/** The consequences of a removal. */
export interface RemovalPlan {
  /** Sentences for the operator, in the order of events. */
  readonly steps: readonly string[];
  /** What may go wrong. Empty if the removal is safe. */
  readonly warnings: readonly string[];
  readonly before: Quorum;
  readonly after: Quorum;
}

/** The response to `GET /core/1.0/cluster/{name}/removal-plan`. */
export interface MemberRemovalPlan extends RemovalPlan {
  /** Whether the removal fails without `force`, because the member does not respond. */
  readonly needs_force: boolean;
}

/** The number of members, of voters, of online voters, and of voters needed for a quorum. */
export interface Quorum {
  readonly members: number;
  readonly voters: number;
  readonly online: number;
  readonly needed: number;
}

/**
 * Predicts a removal.
 *
 * @param leader the leader's address, if known
 * @param voters the number of voters in force
 * @throws Error if no member is called `name`; MicroclusterError 503 if too few voters are online
 */
export function planRemoval(
  members: readonly PlannedMember[],
  name: string,
  leader: string | undefined,
  voters: number = DEFAULT_VOTERS,
): RemovalPlan {
  const target = members.find((member) => member.name === name);
  if (target === undefined) throw new Error(`There is no member "${name}"`);
  const rest = members.filter((member) => member !== target);
  const remaining = rest.filter(({ role }) => role === 'voter');
  const wanted = voterCountFor(rest.length, voters);
  const promoted = promotions(rest, wanted - remaining.length);
  const before = quorumOf(members);
  if (before.voters > 0 && before.online < before.needed) throw noLeader(REMOVAL_NEEDS_QUORUM);
  const demoted = remaining.length > wanted ? demotion(remaining, leader) : undefined;
  const roleAfter = (member: PlannedMember) => {
    if (promoted.includes(member)) return 'voter';
    return member === demoted ? 'stand-by' : member.role;
  };
  const final = rest.map((member) => ({ ...member, role: roleAfter(member) }));
  const after = quorumOf(final);
  const steps = [
    ...(target.address === leader ? [`${name} transfers leadership to another voter.`] : []),
    ...(target.isOnline ? [`${name} runs its pre-remove hook.`] : []),
    `${name} (${target.role || 'no role'}) is removed from the Raft configuration, the member table and all ` +
      'trust stores.',
    ...promoted.map(
      (member) => `${member.name} is promoted from ${member.role || 'no role'} to voter.`,
    ),
    ...(demoted === undefined ? [] : [describeDemotion(demoted, rest.length, wanted)]),
    ...(target.isOnline ? [`${name} wipes its state and becomes uninitialized.`] : []),
    `Voters: ${before.voters} before, ${after.voters} after (${after.online} online, ${after.needed} required ` +
      'for a quorum).',
  ];
  return { steps, warnings: warningsOf(target, final, after), before, after };
}

function warningsOf(
  target: PlannedMember,
  rest: readonly PlannedMember[],
  after: Quorum,
): string[] {
  const warnings: string[] = [];
  if (rest.length === 0) {
    return [
      `${target.name} is the only member and cannot be removed; to start over, stop its daemon and delete its state.`,
    ];
  }
  if (!target.isOnline) {
    warnings.push(
      `${target.name} is offline, so the removal needs --force, and its pre-remove hook will not run.`,
    );
  }
  const behind = rest.filter(({ isOnline, isBehind }) => isOnline && isBehind);
  for (const { name } of behind) {
    warnings.push(
      `${name} does not store new entries in time, so the removal and later writes may wait for it.`,
    );
  }
  const inTime = after.online - behind.filter(({ role }) => role === 'voter').length;
  if (after.online < after.needed) {
    warnings.push(
      `After the removal, the cluster has no quorum: ${after.online} of ${after.voters} voters online, ` +
        `${after.needed} required.`,
    );
  } else if (inTime <= after.needed && after.members > 1) {
    warnings.push('After the removal, one more voter failure stops the cluster.');
  } else if (rest.length === 1) {
    warnings.push('After the removal, only one member remains. If it fails, the cluster stops.');
  }
  if (target.isWitness !== true && rest.every(({ isWitness }) => isWitness === true)) {
    warnings.push('After the removal, only witnesses remain, so no member serves the application.');
  }
  return warnings;
}

/** In a larger cluster, the leader also considers failure domains, so the plan names no member. */
function describeDemotion({ name }: PlannedMember, members: number, voters: number): string {
  return members === 2
    ? `${name} is demoted to stand-by, because a two-member cluster has one voter.`
    : `One voter is demoted, because a cluster of ${members} members has ${voters} voters.`;
}

/** The members to promote: online ones, stand-bys first. */
function promotions(rest: readonly PlannedMember[], missing: number): PlannedMember[] {
  const rank = ({ role }: PlannedMember) => (role === 'stand-by' ? 0 : 1);
  return rest
    .filter(({ role, isOnline }) => isOnline && (role === 'stand-by' || role === 'spare'))
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, Math.max(0, missing));
}

/** The surplus voter. It is never the leader or the only online voter. */
function demotion(
  voters: readonly PlannedMember[],
  leader: string | undefined,
): PlannedMember | undefined {
  const able = voters.filter(
    (member) =>
      member.address !== leader && voters.some((other) => other !== member && other.isOnline),
  );
  return (
    able.find(({ isOnline }) => !isOnline) ?? able.find(({ isWitness }) => isWitness) ?? able[0]
  );
}

function quorumOf(members: readonly PlannedMember[]): Quorum {
  const voters = members.filter(({ role }) => role === 'voter');
  return {
    members: members.length,
    voters: voters.length,
    online: voters.filter(({ isOnline }) => isOnline).length,
    needed: Math.floor(voters.length / 2) + 1,
  };
}
