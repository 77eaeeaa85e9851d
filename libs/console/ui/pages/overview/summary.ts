/** Describes the state of the cluster, and claims only what the serving member can know. Pure. */
import type { MemberStatus, Overview, OverviewMember } from '@microcluster/nest/client';
import type { Tone } from '../../components/badge.js';
import { capitalize, count } from '../../format.js';

const NUMBERS = ['No', 'One', 'Two', 'Three', 'Four'];
const STATUS_TONES: Readonly<Record<MemberStatus, Tone>> = {
  online: 'good',
  offline: 'critical',
  unreachable: 'warning',
  starting: 'info',
  waiting: 'info',
};

export interface Statement {
  readonly tone: Tone;
  readonly text: string;
}

export interface Summary {
  readonly tone: Tone;
  readonly state: string;
  readonly outlook: string;
}

/** The headline. */
export function summarize(overview: Overview): Summary {
  const { initialized, member, members } = overview;
  if (!initialized) {
    const outlook = isForming(overview) ? 'Waiting to form or join one.' : 'Bootstrap or join one.';
    return { tone: worstTone(overview, 'info'), state: 'Not in a cluster yet.', outlook };
  }
  if (
    overview.problems.some(({ check, severity }) => check === 'split' && severity === 'critical')
  ) {
    return {
      tone: 'critical',
      state: 'The cluster has split.',
      outlook: 'Choose which side to keep.',
    };
  }
  if (mayBeCutOff(overview)) {
    const missing = members.filter(isOutOfReach);
    return {
      tone: 'critical',
      state: `${member} cannot reach ${namesOf(missing)}.`,
      outlook: `${member} may be cut off.`,
    };
  }
  const { tone, text } = outageOf(overview) ?? redundancyOf(overview);
  return { tone: worstTone(overview, tone), state: stateOf(overview), outlook: text };
}

/** Whether a machine without a cluster has founders. A manual bootstrap would then create a second cluster. */
export function isForming({ problems }: Overview): boolean {
  return problems.some(({ check }) => check === 'formation');
}

/** Whether the members that the serving one cannot reach might be serving without it. */
export function mayBeCutOff({ quorum, members, leader }: Overview): boolean {
  const missing = members.filter(isOutOfReach);
  if (quorum.has_quorum) return missing.some(({ name }) => name === leader);
  const reachesEnoughVoters = quorum.needed > 0 && quorum.voters_online >= quorum.needed;
  return missing.length > 0 && !reachesEnoughVoters;
}

/** How many members can fail while the application stays available. A witness, or a member that waits for an upgrade, only votes. */
export function failuresTolerated({ quorum, members }: Overview): number {
  return Math.max(0, Math.min(quorum.tolerated, members.filter(isServing).length - 1));
}

/** How many members must join before the cluster can survive a failure. The embedded engine has only one member. */
export function membersToAdd({ initialized, members }: Overview): number {
  if (!initialized || members.some(({ engine }) => engine === 'sqlite')) return 0;
  return Math.max(0, 3 - members.filter(({ role }) => role !== 'PENDING').length);
}

/** Says so if only one copy of the data exists. Without a quorum, the serving member cannot know about the others. */
export function describeOnlyCopy({ copies, quorum }: Overview): string | undefined {
  if (copies.length !== 1) return undefined;
  return quorum.has_quorum
    ? `Only one copy of the data is current, on ${copies[0]}. If that disk fails, data is lost.`
    : `Only one copy of the data is reachable, on ${copies[0]}.`;
}

/** A member's badge. */
export function describeMember(
  overview: Overview,
  { name, status, condition }: OverviewMember,
): Statement {
  const isCutOff = mayBeCutOff(overview);
  if (failedMembers(overview).some((failed) => failed.name === name)) {
    return { tone: 'critical', text: 'Upgrade failed' };
  }
  if (status === 'offline' && isCutOff) return { tone: 'warning', text: 'Unreachable' };
  const lacksLeader = !overview.quorum.has_quorum || (isCutOff && name === overview.member);
  if (status === 'online' && lacksLeader) return { tone: 'critical', text: 'Not serving' };
  if (condition !== undefined)
    return { tone: 'warning', text: capitalize(condition.replace('-', ' ')) };
  return { tone: STATUS_TONES[status], text: capitalize(status) };
}

/** Why the serving member cannot use the database. A session without the scope `status` has no overview. */
export function explainOutage(overview: Overview | undefined): Statement {
  const unexplained = critical('This page recovers automatically when the database returns.');
  if (overview === undefined) return unexplained;
  const { initialized, member, members, quorum } = overview;
  if (!initialized) return { tone: 'info', text: 'It is not a member of a cluster yet.' };
  if (mayBeCutOff(overview)) {
    return critical(
      `It cannot reach ${namesOf(members.filter(isOutOfReach))}, which may still be serving. ` +
        'Before you change anything, open the console there, or log in there and run: microctl doctor',
    );
  }
  const self = members.find(({ name }) => name === member);
  if (failedMembers(overview).length > 0 || !quorum.has_quorum)
    return outageOf(overview) ?? unexplained;
  if (self === undefined || self.status === 'online') return unexplained;
  const reason =
    self.status === 'waiting'
      ? 'It waits until all members have the new release.'
      : `${self.detail}.`;
  return { tone: quorum.online > 0 ? 'warning' : 'critical', text: reason };
}

/** What the history of the members' availability means. */
export function explainAvailability(overview: Overview | undefined): string {
  return overview !== undefined && mayBeCutOff(overview)
    ? `${overview.member} may be cut off. These bars show only which members it reached, not which ones were serving.`
    : 'When each member responded with an open database, with or without a quorum. Gray periods were not observed.';
}

function stateOf({ members, quorum }: Overview): string {
  const total = count(quorum.members, 'member');
  if (!quorum.has_quorum || members.some(({ status }) => status === 'unreachable')) {
    return `${members.filter((member) => !isOutOfReach(member)).length} of ${total} reachable.`;
  }
  const hasIdle = members.some(({ status }) => status === 'waiting' || status === 'starting');
  return `${quorum.online} of ${total} ${hasIdle ? 'serving' : 'online'}.`;
}

/** What matters more than the number of failures that the cluster can still take. */
function outageOf(overview: Overview): Statement | undefined {
  const { member, members, quorum, problems } = overview;
  const failed = failedMembers(overview);
  const urgent = problems.filter(({ severity }) => severity === 'critical');
  if (!quorum.has_quorum) return critical(`${member} knows of no leader.`);
  if (failed.length > 0) return critical(`The upgrade failed on ${namesOf(failed)}.`);
  if (overview.awaits_restore === true)
    return { tone: 'warning', text: 'The application starts after a restore.' };
  // Count an unreachable member as possibly serving, because other members may reach it.
  if (!members.some((it) => isServing(it) || it.status === 'unreachable')) {
    const isRunning = members.some(
      ({ status, witness }) => status === 'online' && witness !== true,
    );
    return critical(`The application is ${isRunning ? 'not ready on any member' : 'unavailable'}.`);
  }
  if (urgent.length > 0) return critical(`Fix ${count(urgent.length, 'critical problem')}.`);
  return undefined;
}

function redundancyOf(overview: Overview): Statement {
  const { member, members, quorum } = overview;
  const having = (wanted: MemberStatus): OverviewMember[] =>
    members.filter(({ status }) => status === wanted);
  if (having('unreachable').length > 0) {
    return { tone: 'warning', text: `${member} cannot reach ${namesOf(having('unreachable'))}.` };
  }
  const isComplete = quorum.online === quorum.members;
  if (quorum.tolerated === 0) {
    const failure = having('online').some(({ role }) => role !== 'voter')
      ? 'A voter failure'
      : 'The next failure';
    const tone = isComplete && quorum.members < 3 ? 'info' : 'warning';
    // With a voter that is online but impaired, it depends on which one fails.
    const verb = quorum.voters_online > quorum.needed ? 'can stop' : 'stops';
    return { tone, text: `${failure} ${verb} the cluster.` };
  }
  const tolerated = failuresTolerated(overview);
  const text =
    tolerated === 0
      ? `If ${namesOf(members.filter(isServing))} stops, the application is down.`
      : `${NUMBERS[tolerated] ?? tolerated} more can fail.`;
  return { tone: isComplete ? 'good' : 'warning', text };
}

function worstTone({ problems }: Overview, tone: Tone): Tone {
  const tones = new Set([tone, ...problems.map(({ severity }) => severity)]);
  return (['critical', 'warning'] as const).find((worst) => tones.has(worst)) ?? tone;
}

function failedMembers({ upgrade }: Overview): readonly { readonly name: string }[] {
  return upgrade?.members.filter(({ activity }) => activity === 'failed') ?? [];
}

function isServing({ status, witness, condition }: OverviewMember): boolean {
  return status === 'online' && witness !== true && condition !== 'not-ready';
}

function isOutOfReach({ status }: OverviewMember): boolean {
  return status === 'offline' || status === 'unreachable';
}

function namesOf(members: readonly { readonly name: string }[]): string {
  return members.length > 2
    ? count(members.length, 'member')
    : members.map(({ name }) => name).join(' and ');
}

function critical(text: string): Statement {
  return { tone: 'critical', text };
}
