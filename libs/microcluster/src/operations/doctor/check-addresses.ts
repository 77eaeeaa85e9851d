/** Checks that the members still have their addresses, and that their host names resolve. */
import { hasHostName } from '../../protocol/address.js';
import { formatList, isOnlineButUnresolved, reportersOf, type Reporter } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkAddresses(facts: Facts): Finding[] {
  return [...ownAddresses(facts), ...unresolvedNames(facts)];
}

function unresolvedNames(facts: Facts): Finding[] {
  return facts.members
    .filter((member) => isOnlineButUnresolved(facts, member))
    .map(({ name, address }) => ({
      severity: 'warning',
      check: 'address',
      member: name,
      problem: `${name} is online, but this machine cannot resolve the host name in ${address}`,
      repair:
        "Check this machine's DNS servers before you restart the daemon, which is using their last answer",
      console: null,
    }));
}

function ownAddresses(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap((reporter) => {
    const { name, report } = reporter;
    if (report.lost_address !== undefined) return [lostAddress(reporter, report.lost_address)];
    const isUnreachable = name === facts.self?.name && facts.unreachableFrom.length > 0;
    return isUnreachable ? [unreachableAddress(reporter, facts.unreachableFrom)] : [];
  });
}

function lostAddress({ name, address, report }: Reporter, cause: string): Finding {
  const option =
    report.listen_address === undefined ? '--address' : '--address or --listen-address';
  return {
    severity: 'critical',
    check: 'address',
    member: name,
    problem: `${name} has lost its address ${address}: ${cause}`,
    repair: hasHostName(address)
      ? `On ${name}, check the network and DHCP, and that the host name resolves to the machine's current IP`
      : `On ${name}, check the network and DHCP to restore the IP; to use a new IP, restart the daemon with the new ${option}`,
    console: null,
  };
}

function unreachableAddress({ name, address, report }: Reporter, from: readonly string[]): Finding {
  const route = hasHostName(address)
    ? `the host name resolves to the current IP of ${name} on the other machines`
    : `${address} is forwarded to ${name}`;
  return {
    severity: 'critical',
    check: 'address',
    member: name,
    problem: `${formatList(from)} cannot reach ${name} at ${address}, although it listens on ${report.listen_address}`,
    repair: `Check that ${route}, and that no firewall blocks the port`,
    console: null,
  };
}
