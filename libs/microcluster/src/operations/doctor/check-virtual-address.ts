/** Checks that exactly one member holds the virtual address, and that the others could take it over. */
import type { OverviewVirtualAddress } from '../../protocol/overview.js';
import { awaitsRestore } from './check-rebuild.js';
import { inConsole } from './console-repair.js';
import { abbreviatedList, byName, isWitness, reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

const SEE_LOG = "With the Debian package, run: journalctl --unit '*-virtual-address*'";

/** The addresses in the members' settings. There is more than one only if the settings differ. */
export function virtualAddressesOf(facts: Facts): OverviewVirtualAddress[] {
  const reported = reportersOf(facts)
    .toSorted(byName)
    .flatMap(({ name, report }) =>
      report.virtual_address ? { name, ...report.virtual_address } : [],
    );
  return [...new Set(reported.map(({ address }) => address))].map((address) => ({
    address,
    holders: reported.filter((it) => it.address === address && it.held).map(({ name }) => name),
  }));
}

export function checkVirtualAddress(facts: Facts): Finding[] {
  const addresses = virtualAddressesOf(facts);
  const isComplete = reportersOf(facts).length === facts.members.length;
  const overrides = overriddenSettings(facts);
  const findings = [
    ...stoppedKeepaliveds(facts),
    ...unservedAddresses(facts),
    ...missingSettings(facts),
    ...(overrides.length > 0 ? overrides : differentSettings(addresses)),
    // No member may hold the address before the restore.
    ...(awaitsRestore(facts) ? [] : addresses.flatMap((it) => wrongHolders(it, isComplete))),
  ];
  return findings.map((finding) => ({ check: 'virtual-address', member: '', ...finding }));
}

type Problem = Pick<Finding, 'severity' | 'problem' | 'repair' | 'console'> & {
  readonly member?: string;
};

function wrongHolders(
  { address, holders }: OverviewVirtualAddress,
  isComplete: boolean,
): Problem[] {
  if (holders.length === 1) return [];
  if (holders.length > 1) {
    return [
      {
        severity: 'critical',
        problem: `More than one member holds the virtual address ${address}: ${abbreviatedList(holders)}`,
        repair:
          'Check that keepalived runs on them with the same MICROCLUSTER_VIRTUAL_ROUTER_ID, and that their network and firewalls pass VRRP (IP protocol 112)',
        console: null,
      },
    ];
  }
  return [
    {
      // Only warn if a member did not report, because it may be the holder.
      severity: isComplete ? 'critical' : 'warning',
      problem: `No member ${isComplete ? '' : 'that responds '}holds the virtual address ${address}`,
      repair: `Check that keepalived runs on the members, and that no other machine claims the address. ${SEE_LOG}`,
      console: null,
    },
  ];
}

function stoppedKeepaliveds(facts: Facts): Problem[] {
  return reportersOf(facts)
    .filter(({ report }) => report.virtual_address?.keepalived_running === false)
    .map(({ name }) => ({
      severity: 'warning',
      member: name,
      problem: `${name} cannot take over the virtual address, because keepalived does not check its daemon`,
      repair: `Start keepalived on ${name}, and check MICROCLUSTER_METRICS. ${SEE_LOG}`,
      console: null,
    }));
}

function unservedAddresses(facts: Facts): Problem[] {
  return reportersOf(facts)
    .filter(({ report }) => report.virtual_address?.served === false)
    .map(({ name, report }) => ({
      severity: report.virtual_address?.held === true ? 'critical' : 'warning',
      member: name,
      problem: `No public server of ${name} listens on the virtual address`,
      repair: `On ${name}, let the server listen on all interfaces: 0.0.0.0 for IPv4, or [::] for IPv4 and IPv6`,
      console: null,
    }));
}

/** Members in another network cannot have the address, so that is a warning only if no member could take over. */
function missingSettings(facts: Facts): Problem[] {
  const reporters = reportersOf(facts)
    .filter(({ report }) => !report.placement.witness)
    .toSorted(byName);
  const candidates = facts.members.filter((member) => !isWitness(facts, member)).length;
  const lacking = reporters.filter(({ report }) => report.virtual_address === undefined);
  if (lacking.length === 0 || lacking.length === reporters.length) return [];
  const onEach = 'Set MICROCLUSTER_VIRTUAL_ADDRESS on them, and restart them one at a time';
  return [
    {
      severity: lacking.length === candidates - 1 ? 'warning' : 'info',
      problem: `Some members have no virtual address, and cannot take it over: ${abbreviatedList(lacking.map(({ name }) => name))}`,
      repair: `${onEach}. To set one address for all members instead, run: microctl virtual-address set ADDRESS`,
      console: inConsole('set-virtual-address', `${onEach}, or set one address for all members`),
    },
  ];
}

function overriddenSettings(facts: Facts): Problem[] {
  return reportersOf(facts).flatMap(({ name, report }): Problem[] => {
    const { address, cluster_address: ofCluster = address } = report.virtual_address ?? {};
    if (address === ofCluster) return [];
    return [
      {
        severity: 'warning',
        member: name,
        problem: `${name} uses its own virtual address ${address}, and not the cluster's, ${ofCluster}`,
        repair: `Remove MICROCLUSTER_VIRTUAL_ADDRESS on ${name}, and restart its daemon`,
        console: null,
      },
    ];
  });
}

function differentSettings(addresses: readonly OverviewVirtualAddress[]): Problem[] {
  if (addresses.length <= 1) return [];
  return [
    {
      severity: 'warning',
      problem: `The members have different virtual addresses: ${abbreviatedList(addresses.map(({ address }) => address))}`,
      repair:
        'Give all members the same MICROCLUSTER_VIRTUAL_ADDRESS, and restart them one at a time',
      console: null,
    },
  ];
}
