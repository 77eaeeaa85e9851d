/** Judges the members that run by their results: whether they store new entries in time, and whether they serve. Pure. */
import { sameAddress } from '../../protocol/address.js';
import type { LaggingNode } from '../../protocol/lagging-node.js';
import { isReachedByOthers, isUp, memberAt, nodesOf, quorumStatus } from './fact-queries.js';
import type { Facts, MemberFacts } from './facts.js';
import type { FailedCheck } from './report.js';

/** How far the member is behind, if a leader says that it does not store new entries in time. */
export function lagOf(facts: Facts, { address }: MemberFacts): LaggingNode | undefined {
  return facts.members
    .flatMap(({ response, summary }) => {
      const hasResult = response.kind === 'report' && response.report.node_responds;
      return (hasResult ? response.report : summary)?.lagging ?? [];
    })
    .find((node) => sameAddress(node.address, address));
}

/** Whether the member responds to a small request, but has not delivered its report in time. */
export function isLate({ response }: MemberFacts): boolean {
  return response.kind === 'no-report' && response.isLate === true;
}

/** Whether a member that seems offline may be running, because an observer had too little time to reach it or to report. */
export function isAbsenceUncertain(facts: Facts): boolean {
  return facts.hasBriefTimeout === true || facts.members.some(isLate);
}

/** The failing readiness checks of a member whose database is open. */
export function failedChecksOf(facts: Facts, { response }: MemberFacts): readonly FailedCheck[] {
  if (response.kind !== 'report' || !response.report.database_open) return [];
  const { failed_checks: failed, leader } = response.report;
  if (failed !== undefined) return failed;
  const isCutOff = leader === '' && nodesOf(facts) !== undefined;
  return isCutOff
    ? [{ name: 'leader', reason: 'the leader did not respond in time', custom: false }]
    : [];
}

/** Whether either member is known not to reach the other. */
export function isLinkBroken(facts: Facts, a: MemberFacts, b: MemberFacts): boolean {
  const fails = ({ name, response }: MemberFacts, to: MemberFacts): boolean =>
    (name === facts.self?.name && isReachedByOthers(to)) ||
    (response.kind === 'report' && response.report.broken_links?.includes(to.name) === true);
  return fails(a, b) || fails(b, a);
}

/** Whether a member that runs would delay or block a commit that needs it. */
export function isImpaired(facts: Facts, member: MemberFacts): boolean {
  return isNodeStopped(member) || isLate(member) || lagOf(facts, member) !== undefined;
}

/** Accepts either of the two checks, because one may time out on a busy machine. */
function isNodeStopped({ response, summary }: MemberFacts): boolean {
  return (
    response.kind === 'report' && !response.report.node_responds && summary?.node_responds !== true
  );
}

/** The names of the running voters and stand-bys that are not behind. An only voter has every committed entry. */
export function currentCopies(facts: Facts): string[] {
  const isOnlyVoter = quorumStatus(facts)?.voters.length === 1;
  return (nodesOf(facts) ?? facts.lastNodes).flatMap(({ address, role }) => {
    const member = memberAt(facts, address);
    if (role === 'spare' || member === undefined || !isUp(facts, member)) return [];
    const isBehind = isNodeStopped(member) || lagOf(facts, member) !== undefined;
    return isBehind && !(isOnlyVoter && role === 'voter') ? [] : [member.name];
  });
}

/** The voters that run, and store new entries in time. */
export function timelyVoters(facts: Facts): MemberFacts[] {
  return (quorumStatus(facts)?.up ?? [])
    .flatMap(({ address }) => memberAt(facts, address) ?? [])
    .filter((member) => !isImpaired(facts, member));
}

/** Timely voters that all reach each other. Any quorum of them can continue alone. */
export function reliableVoters(facts: Facts): MemberFacts[] {
  const working = timelyVoters(facts);
  const faults = (member: MemberFacts, among: readonly MemberFacts[]): number =>
    among.filter((other) => isLinkBroken(facts, member, other)).length;
  const reliable: MemberFacts[] = [];
  for (const member of working.toSorted((a, b) => faults(a, working) - faults(b, working))) {
    if (faults(member, reliable) === 0) reliable.push(member);
  }
  return reliable;
}
