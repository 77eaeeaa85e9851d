/** Checks the settings `voters`, `witness` and `failureDomain` across the members. */
import { voterCountFor } from '@microcluster/dqlite/internal';
import { sameAddress } from '../../protocol/address.js';
import type { ConsoleRepair } from '../../protocol/overview.js';
import { DEFAULT_VOTERS } from '../../settings/setting-types.js';
import { mayServe } from './check-readiness.js';
import { inConsole } from './console-repair.js';
import {
  abbreviatedList,
  byName,
  isUp,
  isWitness,
  lacksQuorum,
  layoutOf,
  membersOf,
  microctl,
  nodesOf,
  quorumStatus,
  reportersOf,
} from './fact-queries.js';
import type { Facts, MemberFacts } from './facts.js';
import type { Finding, Severity } from './finding.js';

export function checkLayout(facts: Facts): Finding[] {
  // Report nothing without a quorum, because this member then knows too little about the others.
  if (nodesOf(facts) === undefined || lacksQuorum(facts)) return [];
  const members = membersOf(facts).toSorted(byName);
  return [
    ...checkServingMembers(facts, members),
    ...checkGoMembers(facts, members),
    ...checkAgreement(facts, members),
    ...checkSize(facts, members.length),
    ...checkFailureDomains(facts),
  ];
}

function checkServingMembers(facts: Facts, members: readonly MemberFacts[]): Finding[] {
  const others = members.filter((member) => !isWitness(facts, member));
  const serving = others.filter((member) => mayServe(facts, member));
  if (others.length === members.length || serving.length > 1) return [];
  const down = others.filter((member) => !serving.includes(member));
  const unready = down.filter((member) => isUp(facts, member));
  // `checkReadiness` reports this case as critical.
  if (serving.length === 0 && unready.length > 0) return [];
  const restore =
    unready.length > 0
      ? `Fix the other problems of ${namesOf(down)}`
      : `Start the daemon on ${namesOf(down)}`;
  const add = 'Restart a witness without MICROCLUSTER_WITNESS, or add a member';
  const repair = down.length > 0 ? restore : `${add}: ${microctl(facts, 'tokens add NAME')}`;
  const offered = down.length > 0 ? null : inConsole('add-member', add);
  if (serving.length === 0) {
    const problem = 'No member serves the application: only witnesses are online';
    return [finding('critical', problem, repair, offered)];
  }
  const problem = `Only one member serves the application: ${namesOf(serving)}`;
  return [
    { ...finding('warning', problem, repair, offered), offline: down.map(({ name }) => name) },
  ];
}

function checkGoMembers(facts: Facts, members: readonly MemberFacts[]): Finding[] {
  const wanted = Math.max(
    layoutOf(facts).voters,
    ...members.map((it) => settingOf(facts, it) ?? 0),
  );
  if (wanted <= DEFAULT_VOTERS) return [];
  return members.filter(isGoMember).map(({ name }) => ({
    ...finding(
      'warning',
      `${name} would undo the setting of ${wanted} voters: it runs Go Microcluster, which keeps ${DEFAULT_VOTERS} voters while it is the leader`,
      `Upgrade ${name} to this release with MICROCLUSTER_VOTERS=${wanted}, or remove it`,
      { actions: [{ kind: 'remove-member', target: name }] },
    ),
    member: name,
  }));
}

function checkAgreement(facts: Facts, members: readonly MemberFacts[]): Finding[] {
  const settings = [...new Set(members.flatMap((member) => settingOf(facts, member) ?? []))];
  if (settings.length < 2) return [];
  const groups = settings
    .toSorted((a, b) => a - b)
    .map(
      (voters) =>
        `${voters} on ${namesOf(members.filter((it) => settingOf(facts, it) === voters))}`,
    );
  return [
    finding(
      'warning',
      `The members disagree about the number of voters: ${groups.join('; ')}. The setting stays at ${layoutOf(facts).voters} until all agree`,
      'Give all members the same MICROCLUSTER_VOTERS or --voters, and restart them one at a time',
      null,
    ),
  ];
}

function checkSize(facts: Facts, members: number): Finding[] {
  const wanted = layoutOf(facts).voters;
  if (wanted <= DEFAULT_VOTERS || members >= wanted) return [];
  return [
    finding(
      'info',
      `The cluster has too few members for ${wanted} voters: its size of ${members} allows only ${voterCountFor(members, wanted)}`,
      `Add ${wanted - members} more: ${microctl(facts, 'tokens add NAME')}`,
      inConsole('add-member', `Add ${wanted - members} more`),
    ),
  ];
}

/** The domain of an offline voter is unknown. A witness in the default domain counts as a domain of its own. */
function checkFailureDomains(facts: Facts): Finding[] {
  const { voters = [], needed = 0 } = quorumStatus(facts) ?? {};
  const placed = reportersOf(facts).flatMap(({ name, address, report: { placement } }) =>
    placement.witness && placement.failure_domain === '0'
      ? []
      : [{ name, address, domain: placement.failure_domain }],
  );
  const domains = new Set(placed.map(({ domain }) => domain));
  const isConfigured = [...domains].some((domain) => domain !== '0');
  if (!isConfigured || voters.length < DEFAULT_VOTERS) return [];
  return [...domains].flatMap((domain) => {
    const lost = placed
      .filter((member) => member.domain === domain)
      .filter((member) => voters.some(({ address }) => sameAddress(address, member.address)));
    if (voters.length - lost.length >= needed) return [];
    return finding(
      'warning',
      `The loss of failure domain ${domain} would end the quorum: it has ${lost.length} of ${voters.length} voters (${namesOf(lost.toSorted(byName))})`,
      'Spread the members over three failure domains, of which one can have only a witness. Check MICROCLUSTER_FAILURE_DOMAIN on each member',
      null,
    );
  });
}

/** The member's setting `voters`: from its report or, if it does not respond, from what it has stored. */
function settingOf(facts: Facts, member: MemberFacts): number | undefined {
  const { address, response } = member;
  if (isGoMember(member)) return undefined;
  if (response.kind === 'report') return response.report.placement.voters;
  return layoutOf(facts).nodes.find((node) => sameAddress(node.address, address))?.voters;
}

function isGoMember({ response }: MemberFacts): boolean {
  return response.kind === 'no-report' && response.isLate !== true;
}

function namesOf(members: readonly { readonly name: string }[]): string {
  return abbreviatedList(members.map(({ name }) => name));
}

function finding(
  severity: Severity,
  problem: string,
  repair: string,
  offered: ConsoleRepair | null,
): Finding {
  return { severity, check: 'layout', member: '', problem, repair, console: offered };
}
