/** Checks whether the cluster has a quorum, and whether it would survive one more failure. */
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import {
  hasLostOwnAddress,
  isUp,
  formatList,
  microctl,
  nameAt,
  nodesOf,
  reportersOf,
  quorumStatus,
} from './fact-queries.js';

/** The cluster promotes members until it has this many voters. */
const WANTED_VOTERS = 3;

export function checkQuorum(facts: Facts): Finding[] {
  // A recovery on a machine that is merely disconnected would split the cluster.
  if (hasLostOwnAddress(facts)) return [];
  const votes = quorumStatus(facts);
  if (votes === undefined) return withoutLeader(facts);
  const { voters, up, down, needed } = votes;
  const names = formatList(down.map((node) => nameAt(facts, node.address)));
  const finding = (severity: Finding['severity'], problem: string, repair: string): Finding => ({
    severity,
    check: 'quorum',
    member: '',
    problem,
    repair,
  });

  if (facts.members.some(({ response }) => response.kind === 'skipped')) return [];
  if (up.length < needed) {
    return [
      finding(
        'critical',
        `The cluster has no quorum: ${up.length} of ${voters.length} voters online, ${needed} required`,
        `Start the daemon on ${names}${recovery(facts, down, voters.length - needed)}`,
      ),
    ];
  }
  const nodes = nodesOf(facts);
  if (nodes === undefined) return withoutLeader(facts);
  if (down.length > 0 && up.length === needed) {
    return [
      finding(
        'warning',
        `One more failure stops the cluster: ${up.length} of ${voters.length} voters online, ${needed} required`,
        `Start the daemon on ${names}, or remove a permanently lost member: ` +
          `${microctl(facts, `cluster remove NAME --force`)}`,
      ),
    ];
  }
  if (nodes.length === 2) {
    return [
      finding(
        'info',
        'A cluster of two members stops when its voter fails',
        `Add a third member: ${microctl(facts, 'tokens add NAME')}`,
      ),
    ];
  }
  const online = nodes.filter((node) => isUp(facts, node)).length;
  if (voters.length < Math.min(WANTED_VOTERS, online)) {
    return [
      finding(
        'warning',
        `Only ${voters.length} of ${nodes.length} members are voters, although ${online} are online`,
        'Wait for the next role adjustment, then run the doctor again; if the problem persists, check the ' +
          "leader's log",
      ),
    ];
  }
  return [];
}

/**
 * The advice for offline voters that never return. This machine is never counted as lost, even if its daemon is down.
 */
function recovery(facts: Facts, down: readonly Addressed[], mostLost: number): string {
  const isLost = ({ address }: Addressed) =>
    !sameAddress(address, facts.self?.address ?? '') &&
    down.some((node) => sameAddress(node.address, address));
  const lost = down.filter(isLost).map(({ address }) => nameAt(facts, address));
  if (lost.length <= mostLost) return '';
  const ifLost = `. If ${formatList(lost)} ${lost.length === 1 ? 'is' : 'are'} permanently lost,`;
  const nodes = nodesOf(facts) ?? facts.lastNodes;
  if (nodes.every((node) => node.role === 'spare' || isLost(node))) {
    return `${ifLost} so is the data, because spares have no copy: bootstrap a new cluster and restore a backup into it`;
  }
  const command = microctl(facts, `cluster edit --lost ${lost.join(',')}`);
  return `${ifLost} stop the remaining daemons, and on one of those members run: ${command}`;
}

interface Addressed {
  readonly address: string;
}

function withoutLeader(facts: Facts): Finding[] {
  const reporters = reportersOf(facts).filter(({ report }) => report.engine !== '');
  if (reporters.length === 0) return [];
  return [
    {
      severity: 'critical',
      check: 'quorum',
      member: '',
      problem: 'No member knows of a database leader',
      repair: repairFor('QUORUM_LOST'),
    },
  ];
}
