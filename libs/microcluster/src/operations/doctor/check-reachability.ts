/** Checks that each daemon responds and has an open database. */
import { databaseStatus } from '../../cluster/member/lifecycle.js';
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import { hasInvalidDates } from './check-certificates.js';
import { hasWrongClock } from './check-clocks.js';
import { inConsole, removalInConsole } from './console-repair.js';
import type { Facts, MemberFacts } from './facts.js';
import type { Finding } from './finding.js';
import { isAbsenceUncertain } from './member-results.js';
import type { MemberReport } from './report.js';
import { isBlockedByUpgrade } from './upgrade-state.js';
import {
  formatList,
  hasLostOwnAddress,
  isDistrusted,
  isOnlineButUnresolved,
  isReachedByOthers,
  lacksQuorum,
  microctl,
  reportersOf,
} from './fact-queries.js';

const RESTARTING = (['stopping', 'starting'] as const).map((name) => databaseStatus({ name }).text);

export function checkReachability(facts: Facts): Finding[] {
  return facts.members.flatMap((member) => machine(facts, member));
}

export function checkOpenDatabases(facts: Facts): Finding[] {
  if (facts.self === undefined) return [];
  const reporters = reportersOf(facts);
  const isServed = reporters.some(({ report }) => report.database_open && report.leader !== '');
  // Every online upgrade restarts members. That is no worse than a member that is down, which is a warning.
  const isRestarting = (report: MemberReport): boolean =>
    isServed && RESTARTING.includes(report.database_status);
  return reporters
    .filter(({ address, report }) => !report.database_open && !isBlockedByUpgrade(facts, address))
    .filter(({ report }) => report.storage?.pending_repair === undefined)
    .map(({ name, address, report }) => ({
      severity: isRestarting(report) ? 'warning' : 'critical',
      check: 'database',
      member: name,
      problem: `The database of ${name || address} is not open: ${report.database_status}`,
      repair: `${isRestarting(report) ? 'Wait for the restart. If this persists, on' : 'On'} ${name || address}, check the daemon's log, and that it can reach a quorum of voters`,
      console: null,
    }));
}

export function checkLocalDaemon(facts: Facts): Finding[] {
  const { daemonError, self, stateDir, members } = facts;
  if (daemonError === undefined) return [];
  const isUp = members.some(
    (member) =>
      sameAddress(member.address, self?.address ?? '') &&
      (member.response.kind === 'report' || isReachedByOthers(member)),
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
      console: null,
    },
  ];
}

/** With formation settings, `checkFormation` says why the daemon has no cluster. */
export function checkInitialized(facts: Facts): Finding[] {
  const isIdle =
    facts.daemonError === undefined && facts.self === undefined && facts.formation === undefined;
  return isIdle ? [withoutCluster(facts)] : [];
}

function withoutCluster(facts: Facts): Finding {
  const init = microctl(facts, 'init NAME ADDRESS');
  return {
    severity: 'warning',
    check: 'membership',
    member: '',
    problem: 'The daemon is running, but it is not a member of a cluster',
    repair: `To create a cluster, run: ${init} --bootstrap; to join one, run: ${init} --token-file FILE`,
    console: null,
  };
}

function machine(facts: Facts, member: MemberFacts): Finding[] {
  const { name: knownName, address, response } = member;
  // A node that appears only in the Raft configuration has no name.
  const name = knownName || address;
  const endpoint = knownName === '' ? address : `${name} at ${address}`;
  const isSelf = sameAddress(address, facts.self?.address ?? '');
  // `checkClocks` and `checkCertificates` report these causes, for which no member has to be removed.
  if (isDistrusted(member) && (hasWrongClock(member) || hasInvalidDates(facts))) return [];
  switch (response.kind) {
    case 'unreachable':
      // `checkLocalDaemon` reports this case.
      if (isSelf && facts.daemonError !== undefined) return [];
      if (response.isLost === true) return [declaredLost(facts, name)];
      // `checkAddresses` reports these cases, in which the cause is on this machine.
      if (hasLostOwnAddress(facts) || isOnlineButUnresolved(facts, member)) return [];
      if (isReachedByOthers(member)) return [partitioned(facts, member, response.reason)];
      return [
        {
          severity: 'warning',
          check: 'daemon',
          member: knownName,
          problem: `${endpoint} does not respond: ${response.reason}`,
          ...repairOfSilent(facts, member),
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
            'move its state directory aside, and join it again',
          console: {
            advice: `Open the console of ${name}, and choose “Repair” on its Overview. If ${name} no longer lists this member, stop this daemon, move its state directory aside, and join it again`,
            actions: [],
          },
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
              console: null,
            },
          ];
    case 'report':
      return [];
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
          console: null,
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
    console: null,
  };
}

function declaredLost(facts: Facts, name: string): Finding {
  return {
    severity: 'warning',
    check: 'membership',
    member: name,
    problem: `A recovery has declared ${name} lost, but it is still listed as a member`,
    repair: `Make sure that its daemon stays stopped, then run: ${microctl(facts, `cluster remove ${name} --force`)}`,
    console: removalInConsole(name, 'Make sure that its daemon stays stopped, then remove it'),
  };
}

function late(name: string): Finding {
  return {
    severity: 'warning',
    check: 'daemon',
    member: name,
    problem: `${name} responds, but its report timed out; its readiness, trust store, clock and disk were not checked`,
    repair: `If this persists, check the load and the disk of ${name}, and the bandwidth, the packet loss and the MTU of its link. On a slow network, raise timeouts.probe`,
    console: null,
  };
}

function repairOfSilent(facts: Facts, member: MemberFacts): Pick<Finding, 'repair' | 'console'> {
  const name = member.name || member.address;
  if (lacksQuorum(facts) || isAbsenceUncertain(facts)) {
    const repair = `Check the network between this machine and ${name}, and whether its daemon is running`;
    return { repair, console: lacksQuorum(facts) ? null : inConsole('open-members') };
  }
  const start = `On ${name}, check the network and start the daemon's service`;
  // The membership check covers an unnamed node.
  if (member.name === '') return { repair: start, console: null };
  return {
    repair: `${start}; if the machine is lost: ${microctl(facts, `cluster remove ${name} --force`)}`,
    console: removalInConsole(name, `${start}. If the machine is lost, remove it`),
  };
}
