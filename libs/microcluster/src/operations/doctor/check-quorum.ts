/** Checks whether this member reaches a quorum, and whether the cluster would survive one more failure. */
import { voterCountFor } from '@microcluster/dqlite/internal';
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import type { ConsoleRepair } from '../../protocol/overview.js';
import { inConsole } from './console-repair.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import {
  hasLostOwnAddress,
  isUp,
  formatList,
  layoutOf,
  microctl,
  nameAt,
  nodesOf,
  reportersOf,
  quorumStatus,
} from './fact-queries.js';
import { isAbsenceUncertain, timelyVoters } from './member-results.js';

export function checkQuorum(facts: Facts): Finding[] {
  // Advise no recovery on a machine that is merely disconnected, because that would split the cluster.
  if (hasLostOwnAddress(facts)) return [];
  const votes = quorumStatus(facts);
  if (votes === undefined) return withoutLeader(facts);
  const { voters, up, down, needed } = votes;
  const names = formatList(down.map((node) => nameAt(facts, node.address)));
  const finding = (
    severity: Finding['severity'],
    problem: string,
    repair: string,
    offered: ConsoleRepair | null,
  ): Finding => ({
    severity,
    check: 'quorum',
    member: '',
    problem,
    repair,
    console: offered,
  });

  if (facts.members.some(({ response }) => response.kind === 'skipped')) return [];
  if (up.length < needed) {
    const others = down
      .filter(({ address }) => !sameAddress(address, facts.self?.address ?? ''))
      .map(({ address }) => nameAt(facts, address));
    // Otherwise starting the local daemon restores the quorum.
    const mayBeCutOff = others.length > voters.length - needed;
    return [
      finding(
        'critical',
        `${facts.self?.name ?? 'This member'} cannot reach a quorum: it reaches ${up.length} of ${voters.length} voters, and needs ${needed}` +
          (mayBeCutOff
            ? `. It may itself be cut off, while ${formatList(others)} still ${others.length === 1 ? 'serves' : 'serve'}`
            : ''),
        mayBeCutOff
          ? checkElsewhere(others) + recovery(facts)
          : `Start the daemon on ${names}, and check the network between the members`,
        null,
      ),
    ];
  }
  const nodes = nodesOf(facts);
  if (nodes === undefined) return withoutLeader(facts);
  if (down.length > 0 && up.length === needed) {
    const problem = `One more failure stops the cluster: ${up.length} of ${voters.length} voters online, ${needed} required`;
    const check = `Check the network, and whether the daemon runs on ${names}`;
    const start = `Start the daemon on ${names}, or remove a permanently lost member`;
    const [repair, advice] = isAbsenceUncertain(facts)
      ? [`${check}; then run: ${microctl(facts, 'doctor')}`, check]
      : [`${start}: ${microctl(facts, 'cluster remove NAME --force')}`, start];
    const offline = down.map(({ address }) => nameAt(facts, address));
    return [{ ...finding('warning', problem, repair, inConsole('open-members', advice)), offline }];
  }
  const timely = timelyVoters(facts).length;
  if (up.length > needed && timely <= needed) {
    return [
      finding(
        'warning',
        `One more failure can stop the cluster: ${timely} of ${voters.length} voters store new entries in time, ${needed} required`,
        'Fix the other problems before you stop or upgrade a voter',
        null,
      ),
    ];
  }
  if (nodes.length === 2) {
    return [
      finding(
        'info',
        'A cluster of two members stops when its voter fails',
        `Add a third member: ${microctl(facts, 'tokens add NAME')}`,
        inConsole('add-member', 'Add a third member'),
      ),
    ];
  }
  const online = nodes.filter((node) => isUp(facts, node)).length;
  if (voters.length < voterCountFor(online, layoutOf(facts).voters)) {
    return [
      finding(
        'warning',
        `Only ${voters.length} of ${nodes.length} members are voters, although ${online} are online`,
        'Wait for the next role adjustment, then run the doctor again; if the problem persists, check the ' +
          "leader's log",
        null,
      ),
    ];
  }
  return [];
}

function checkElsewhere(voters: readonly string[]): string {
  return (
    `On ${voters.join(' or ')}, run: microctl doctor. If it reaches a quorum there, repair the network, and change nothing here. ` +
    'If a daemon is stopped, start it'
  );
}

/** The advice for voters that never return. It offers no command that could be pasted to split the cluster. */
function recovery(facts: Facts): string {
  const onlyIf = '. Only if you have confirmed that those machines are permanently lost,';
  const hasData = (nodesOf(facts) ?? facts.lastNodes).some(
    (node) =>
      node.role !== 'spare' &&
      (isUp(facts, node) || sameAddress(node.address, facts.self?.address ?? '')),
  );
  return hasData
    ? `${onlyIf} read about the recovery and its risk: microctl cluster edit --help`
    : `${onlyIf} bootstrap a new cluster and restore a backup into it, because spares have no copy of the data`;
}

function withoutLeader(facts: Facts): Finding[] {
  const reporters = reportersOf(facts).filter(({ report }) => report.engine !== '');
  if (reporters.length === 0) return [];
  return [
    {
      severity: 'critical',
      check: 'quorum',
      member: '',
      problem: 'No member that responds knows of a database leader',
      repair: repairFor('QUORUM_LOST'),
      console: null,
    },
  ];
}
