/** Checks that each daemon responds and has an open database. */
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import type { Facts, MemberFacts } from './facts.js';
import type { Finding } from './finding.js';
import { isBlockedByUpgrade } from './upgrade-state.js';
import {
  formatList,
  hasLostOwnAddress,
  isOnlineButUnresolved,
  isReachedByOthers,
  microctl,
  quorumStatus,
} from './fact-queries.js';

export function checkReachability(facts: Facts): Finding[] {
  return [...localDaemon(facts), ...facts.members.flatMap((member) => machine(facts, member))];
}

function localDaemon(facts: Facts): Finding[] {
  const { daemonError, self, stateDir, members } = facts;
  if (daemonError === undefined) {
    // With formation settings, `checkFormation` says why the daemon has no cluster.
    return self === undefined && facts.formation === undefined ? [withoutCluster(facts)] : [];
  }
  const isUp = members.some(
    ({ address, response }) =>
      sameAddress(address, self?.address ?? '') && response.kind === 'report',
  );
  if (!isUp && isBlockedByUpgrade(facts, self?.address ?? '')) return [];
  return [
    {
      severity: 'critical',
      check: 'daemon',
      member: self?.name ?? '',
      problem: isUp
        ? `The daemon is running but does not respond on its control socket: ${daemonError}`
        : `The local daemon does not respond: ${daemonError}`,
      repair: isUp
        ? repairFor('CONTROL_SOCKET_UNREACHABLE')
        : `Start the daemon's service, or the application itself with the state directory ${stateDir}`,
    },
  ];
}

function withoutCluster(facts: Facts): Finding {
  const init = microctl(facts, 'init NAME ADDRESS');
  return {
    severity: 'warning',
    check: 'membership',
    member: '',
    problem: 'The daemon is running, but it is not a member of a cluster',
    repair: `To create a cluster, run: ${init} --bootstrap; to join one, run: ${init} --token-file FILE`,
  };
}

function machine(facts: Facts, member: MemberFacts): Finding[] {
  const { name: knownName, address, response } = member;
  // A node that appears only in the Raft configuration has no name.
  const name = knownName || address;
  const endpoint = knownName === '' ? address : `${name} at ${address}`;
  const isSelf = sameAddress(address, facts.self?.address ?? '');
  switch (response.kind) {
    case 'unreachable':
      // `localDaemon` reports this case.
      if (isSelf && facts.daemonError !== undefined) return [];
      // `checkAddresses` reports these cases, in which the cause is on this machine.
      if (hasLostOwnAddress(facts) || isOnlineButUnresolved(facts, member)) return [];
      if (isReachedByOthers(member)) return [partitioned(facts, member, response.reason)];
      return [
        {
          severity: 'warning',
          check: 'daemon',
          member: knownName,
          problem: `${endpoint} does not respond: ${response.reason}`,
          repair: `On ${name}, check the network and start the daemon's service${removal(facts, knownName)}`,
        },
      ];
    case 'forbidden':
      return [
        {
          severity: 'critical',
          check: 'trust',
          member: knownName,
          problem: `${endpoint} does not trust this member: ${response.reason}`,
          repair:
            `On ${name}, run: microctl doctor --fix; if ${name} no longer lists this member, stop this daemon, ` +
            'empty its state directory, and join it again',
        },
      ];
    case 'skipped':
      return isSelf
        ? []
        : [
            {
              severity: 'info',
              check: 'daemon',
              member: knownName,
              problem: `${name} was not checked: ${response.reason}`,
              repair: repairFor('DOCTOR_CANNOT_READ_KEYS'),
            },
          ];
    case 'report': {
      const { database_open: isOpen, database_status: status } = response.report;
      if (isOpen || facts.self === undefined || isBlockedByUpgrade(facts, address)) return [];
      return [
        {
          severity: 'critical',
          check: 'database',
          member: knownName,
          problem: `The database of ${name} is not open: ${status}`,
          repair: `On ${name}, check the daemon's log, and make sure that a quorum of voters is running`,
        },
      ];
    }
    case 'no-report':
      if (response.isLate === true) return [late(name)];
      return [
        {
          severity: 'info',
          check: 'versions',
          member: knownName,
          problem:
            `${name} runs version ${response.version || 'unknown'} of a daemon that provides no report; its ` +
            'trust store, clock and disk were not checked',
          repair: 'No action is needed if it is another implementation, such as a Go member',
        },
      ];
  }
}

function partitioned({ self }: Facts, member: MemberFacts, reason: string): Finding {
  const { name, address, reachedBy = [] } = member;
  const local = self?.name ?? 'This member';
  return {
    severity: 'warning',
    check: 'address',
    member: name,
    problem: `${local} cannot reach ${name} at ${address}: ${reason}`,
    repair: `Check the network and the firewalls between ${local} and ${name}. ${name} is running, because ${formatList(reachedBy)} can reach it`,
  };
}

function late(name: string): Finding {
  return {
    severity: 'info',
    check: 'daemon',
    member: name,
    problem: `${name} responds, but its report timed out; its trust store, clock and disk were not checked`,
    repair: `If this persists, check the load on ${name}, or raise timeouts.probe`,
  };
}

/**
 * The advice to remove a lost member. It is omitted without a quorum, because removal is then impossible and the quorum
 * check gives the advice. It is also omitted for an unnamed node, which the membership check covers.
 */
function removal(facts: Facts, name: string): string {
  const votes = quorumStatus(facts);
  return name === '' || (votes !== undefined && votes.up.length < votes.needed)
    ? ''
    : `; if the machine is lost: ${microctl(facts, `cluster remove ${name} --force`)}`;
}
