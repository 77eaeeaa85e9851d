/** Queries over the facts that several checks share. */
import { isWitnessAt } from '../../database/engine/shared-layout.js';
import { sameAddress } from '../../protocol/address.js';
import { shellWord } from '../../protocol/operator-input/typed-word.js';
import { DEFAULT_VOTERS } from '../../settings/setting-types.js';
import type { ClockSkew, Facts, MemberFacts } from './facts.js';
import type { MemberReport } from './report.js';

/** A member that returned a report. */
export interface Reporter extends ClockSkew {
  readonly name: string;
  readonly address: string;
  readonly report: MemberReport;
}

/** The members that returned a report. */
export function reportersOf(facts: Pick<Facts, 'members'>): Reporter[] {
  return facts.members.flatMap(({ name, address, response }) =>
    response.kind === 'report' ? [{ ...response, name, address }] : [],
  );
}

/** The Raft configuration, preferably from the leader's report; `undefined` if no report has it. */
export function nodesOf(facts: Facts): MemberReport['nodes'] | undefined {
  const known = reportersOf(facts).filter(({ report }) => report.nodes.length > 0);
  const leading = known.find(({ address, report }) => sameAddress(report.leader, address));
  return (leading ?? known[0])?.report.nodes;
}

/** The layout from the report of a member that has a leader, or else the one that a member has read last. */
export function layoutOf(facts: Facts): NonNullable<MemberReport['layout']> {
  const known = reportersOf(facts).filter(({ report }) => report.layout !== undefined);
  const reporter = known.find(({ report }) => report.leader !== '') ?? known[0];
  return reporter?.report.layout ?? { voters: DEFAULT_VOTERS, nodes: [] };
}

/** Whether the member is a witness: according to its report or, without one, to what it has stored. */
export function isWitness(facts: Facts, { address, response }: MemberFacts): boolean {
  if (response.kind === 'report') return response.report.placement.witness;
  return isWitnessAt(layoutOf(facts), address);
}

/** The members in the table or, without it, in the trust store. The doctor reports nodes that are in neither. */
export function membersOf({ members, table }: Facts): MemberFacts[] {
  return members.filter(({ name, address }) =>
    table?.length ? table.some((row) => sameAddress(row.address, address)) : name !== '',
  );
}

/** The name of the member at `address`, or the address itself if the name is unknown. */
export function nameAt(facts: Facts, address: string): string {
  const row = facts.table?.find((member) => sameAddress(member.address, address));
  const queried = facts.members.find((member) => sameAddress(member.address, address));
  return row?.name ?? (queried?.name || address);
}

export function memberAt(facts: Facts, address: string): MemberFacts | undefined {
  return facts.members.find((member) => sameAddress(member.address, address));
}

/** Whether the member sent any response, including a rejection. */
export function isResponding({ response, clock }: MemberFacts): boolean {
  return ['report', 'no-report', 'forbidden'].includes(response.kind) || clock !== undefined;
}

/** Whether the member has rejected the local member's certificate, or the reverse. */
export function isDistrusted({ response }: MemberFacts): boolean {
  return (
    response.kind === 'forbidden' ||
    (response.kind === 'unreachable' && response.isUntrusted === true)
  );
}

/** Whether the daemon reaches a member whose name the doctor cannot resolve. The daemon keeps the last DNS answer. */
export function isOnlineButUnresolved(facts: Facts, member: MemberFacts): boolean {
  const { address, response, isUnresolved } = member;
  if (isUnresolved === true) return isResponding(member);
  const row = facts.table?.find((it) => sameAddress(it.address, address));
  return (
    response.kind === 'unreachable' && response.isUnresolved === true && row?.status === 'ONLINE'
  );
}

/** Whether the local machine has lost its address. A member that does not respond to it may then be running. */
export function hasLostOwnAddress(facts: Facts): boolean {
  return reportersOf(facts).some(
    ({ name, report }) => name === facts.self?.name && report.lost_address !== undefined,
  );
}

/** Whether the member responds to another member, although not to the local one. */
export function isReachedByOthers({ reachedBy = [] }: MemberFacts): boolean {
  return reachedBy.length > 0;
}

/** Whether the member at a node's address is known to run in this cluster. */
export function isUp(facts: Facts, { address }: { readonly address: string }): boolean {
  if (facts.otherSide?.some((member) => sameAddress(member.address, address))) return false;
  return facts.members.some(
    (member) =>
      sameAddress(member.address, address) &&
      (isResponding(member) || isReachedByOthers(member) || isOnlineButUnresolved(facts, member)),
  );
}

type Node = MemberReport['nodes'][number];

/** The voters in the best known configuration, and the size of a quorum; `undefined` if no configuration is known. */
export function quorumStatus(facts: Facts):
  | {
      readonly voters: readonly Node[];
      readonly up: readonly Node[];
      readonly down: readonly Node[];
      readonly needed: number;
    }
  | undefined {
  const nodes = nodesOf(facts) ?? facts.lastNodes;
  if (nodes.length === 0) return undefined;
  const voters = nodes.filter((node) => node.role === 'voter');
  return {
    voters,
    up: voters.filter((node) => isUp(facts, node)),
    down: voters.filter((node) => !isUp(facts, node)),
    needed: Math.floor(voters.length / 2) + 1,
  };
}

/** Whether too few voters are known to run. The others may still have a quorum behind a network fault. */
export function lacksQuorum(facts: Facts): boolean {
  const votes = quorumStatus(facts);
  return votes !== undefined && votes.up.length < votes.needed;
}

/** A `microctl` command line for this state directory. */
export function microctl(facts: Pick<Facts, 'stateDir'>, command: string): string {
  return `microctl --state-dir ${shellWord(facts.stateDir)} ${command}`;
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name.localeCompare(b.name, 'en', { numeric: true });
}

/** Like {@link formatList}, but counts the names after the first five. */
export function abbreviatedList(names: readonly string[]): string {
  const [listed, more] = [names.slice(0, 5), names.slice(5)];
  return formatList(more.length > 0 ? [...listed, `${more.length} more`] : names);
}

/** Formats names as `a, b and c`. */
export function formatList(names: readonly string[]): string {
  const [last = '', ...rest] = names.toReversed();
  return rest.length === 0 ? last : `${rest.toReversed().join(', ')} and ${last}`;
}
