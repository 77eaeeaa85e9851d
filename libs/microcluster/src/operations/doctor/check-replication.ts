/** Checks that the members store new entries in time, and that the voters reach each other. */
import { describeLag } from '../../protocol/lagging-node.js';
import { inConsole } from './console-repair.js';
import { byName, isUp, lacksQuorum, nameAt, nodesOf } from './fact-queries.js';
import type { Facts, MemberFacts } from './facts.js';
import type { Finding } from './finding.js';
import { currentCopies, isLinkBroken, lagOf } from './member-results.js';

export function checkReplication(facts: Facts): Finding[] {
  return facts.members.flatMap((member): Finding[] => {
    const lag = lagOf(facts, member);
    if (lag === undefined || !isUp(facts, member) || hasStoppedStoring(member)) return [];
    const name = nameAt(facts, member.address);
    const ifStuck = `If it makes no progress, check the disk of ${name}, and the bandwidth, the packet loss and the MTU of its link`;
    return [
      {
        severity: 'warning',
        check: 'replication',
        member: member.name,
        problem: `${name} does not store new entries in time: it ${describeLag(lag)}`,
        repair: `To watch it catch up, run: microctl status. ${ifStuck}`,
        console: inConsole('open-members', `Watch it catch up. ${ifStuck}`),
      },
    ];
  });
}

/** A single machine is a deliberate layout, so only the overview mentions its one copy. */
export function checkCopies(facts: Facts): Finding[] {
  const [only, ...others] = currentCopies(facts);
  const nodes = nodesOf(facts) ?? [];
  if (only === undefined || others.length > 0 || nodes.length < 2 || lacksQuorum(facts)) return [];
  // Some leaders keep a healthy member a spare, which is no fault of that cluster.
  const isLayout = nodes.length === 2 && nodes.some((it) => it.role === 'spare' && isUp(facts, it));
  return [
    {
      severity: isLayout ? 'info' : 'warning',
      check: 'replication',
      member: '',
      problem: `Only ${only} has a current copy of the data`,
      repair: isLayout
        ? 'Take backups. For a second copy, upgrade the leader to this release'
        : 'Take a backup, and start or repair the other members',
      console: inConsole('open-backups'),
    },
  ];
}

/** `checkStorage` reports the cause. */
function hasStoppedStoring({ response }: MemberFacts): boolean {
  const storage = response.kind === 'report' ? response.report.storage : undefined;
  return (storage?.failure ?? storage?.pending_repair) !== undefined;
}

/** `checkReachability` reports the members that give no report, and `checkAddresses` an address that does not work. */
export function checkLinks(facts: Facts): Finding[] {
  const members = facts.members
    .filter(({ response }) => response.kind === 'report' && !response.report.lost_address)
    .filter(({ name }) => name !== facts.self?.name || facts.unreachableFrom.length === 0)
    .toSorted(byName);
  return members.flatMap((a, at) =>
    members
      .slice(at + 1)
      .filter((b) => isLinkBroken(facts, a, b))
      .map((b): Finding => ({
        severity: 'warning',
        check: 'address',
        member: '',
        problem: `The link between the voters ${a.name} and ${b.name} is broken or too slow`,
        repair: `Check the network and the firewalls between ${a.name} and ${b.name}, in both directions. Both are running. Until the link works, do not stop a voter`,
        console: null,
      })),
  );
}
