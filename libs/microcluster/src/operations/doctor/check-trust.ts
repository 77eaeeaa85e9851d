/** Checks that every member trusts exactly the members in the member table. */
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { chmodCommand } from '../../state/insecure-paths.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { microctl, nodesOf, reportersOf, type Reporter } from './fact-queries.js';

export function checkTrust(facts: Facts): Finding[] {
  const { table } = facts;
  // An empty table is reported elsewhere. Comparing against it would flag every trust store entry.
  if (table === undefined || table.length === 0) return insecurePaths(facts);
  const stores = reportersOf(facts)
    .filter(({ report }) => report.engine !== '')
    .flatMap((reporter) => [
      ...table.flatMap((row) => rowAgainstStore(facts, reporter, row)),
      ...unknownTrustEntries(facts, reporter, table),
    ]);
  return [...insecurePaths(facts), ...stores];
}

/** Users with write access could add trusted certificates, so the daemon will not start until the modes are fixed. */
function insecurePaths({ self, insecurePaths: open }: Facts): Finding[] {
  return open.map(({ writers, path, mode }) => ({
    severity: 'critical',
    check: 'trust',
    member: self?.name ?? '',
    problem: `${writers} may write to ${path} (mode ${mode}), and so make this member trust anybody; its daemon will not start again`,
    repair: `Look for what is not its own there, and run: ${chmodCommand([{ writers, path, mode }])}`,
  }));
}

function rowAgainstStore(facts: Facts, at: Reporter, row: ClusterMember): Finding[] {
  const entry = at.report.trusted.find(({ name }) => name === row.name);
  const finding = { check: 'trust', member: at.name } as const;
  const fixCommand = `Run: ${microctl(facts, 'doctor --fix')}`;
  if (entry === undefined) {
    // A joining member is added to all trust stores only at the end of its join.
    if (row.role === 'PENDING') return [];
    const { name, address, certificate } = row;
    const isNode = nodesOf(facts)?.some((node) => sameAddress(node.address, address)) === true;
    return [
      {
        ...finding,
        severity: 'critical',
        problem: `${at.name} does not trust ${row.name}`,
        repair: isNode ? fixCommand : 'See what is found of its membership',
        ...(isNode && {
          fix: { kind: 'trust-add', at: at.address, member: { name, address, certificate } },
        }),
      },
    ];
  }
  const differences = [
    ...(sameAddress(entry.address, row.address)
      ? []
      : [`address ${entry.address} instead of ${row.address}`]),
    ...(entry.fingerprint === fingerprint(row) ? [] : ['another certificate']),
  ];
  if (differences.length === 0) return [];
  return [
    {
      ...finding,
      severity: 'critical',
      problem: `${at.name} knows ${row.name} with ${differences.join(' and ')}`,
      repair: repairFor('TRUST_ENTRY_OUTDATED'),
    },
  ];
}

/** Findings for trust store entries that are not in the member table. */
function unknownTrustEntries(
  facts: Facts,
  at: Reporter,
  table: readonly ClusterMember[],
): Finding[] {
  const nodes = nodesOf(facts);
  return at.report.trusted
    .filter(({ name }) => !table.some((row) => row.name === name))
    .map(({ name, address }) => {
      const isRemoved =
        nodes !== undefined && !nodes.some((node) => sameAddress(node.address, address));
      return {
        severity: 'critical',
        check: 'trust',
        member: at.name,
        problem: `${at.name} trusts ${name} at ${address}, which is not in the member table and so has full rights without being a member`,
        repair: isRemoved
          ? `Run: ${microctl(facts, 'doctor --fix')}`
          : `Run: ${microctl(facts, `cluster remove ${name} --address ${address} --force`)}`,
        ...(isRemoved && { fix: { kind: 'trust-remove', at: at.address, name } }),
      } satisfies Finding;
    });
}

function fingerprint({ certificate }: ClusterMember): string {
  try {
    return fingerprintOf(certificate);
  } catch {
    return '';
  }
}
