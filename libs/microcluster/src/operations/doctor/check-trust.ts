/** Checks that every member trusts exactly the members in the member table. */
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { chmodCommand } from '../../state/insecure-paths.js';
import { fingerprintOrEmpty } from './check-certificates.js';
import { inConsole } from './console-repair.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { microctl, nodesOf, reportersOf, type Reporter } from './fact-queries.js';

export function checkTrust(facts: Facts): Finding[] {
  const { table } = facts;
  // Skip an empty table, which is reported elsewhere. Comparing against it would flag every trust store entry.
  if (table === undefined || table.length === 0) return insecurePaths(facts);
  const rows = table.map((row) => ({ ...row, fingerprint: fingerprintOrEmpty(row.certificate) }));
  const stores = reportersOf(facts)
    .filter(({ report }) => report.engine !== '')
    .flatMap((reporter) => [
      ...rows.flatMap((row) => rowAgainstStore(facts, reporter, row)),
      // A stale table lacks the members that have joined since.
      ...(facts.isTableStale === true ? [] : unknownTrustEntries(facts, reporter, table)),
    ]);
  return [...insecurePaths(facts), ...stores];
}

/** Users with write access could add trusted certificates, so the daemon will not start until the modes are fixed. */
function insecurePaths({ self, insecurePaths: insecure }: Facts): Finding[] {
  return insecure.map(({ writers, path, mode }) => ({
    severity: 'critical',
    check: 'trust',
    member: self?.name ?? '',
    problem:
      `${writers} can write to ${path} (mode ${mode}), which lets them add trusted certificates; the daemon will ` +
      'not start again until this is fixed',
    repair: `Check for unexpected files, then run: ${chmodCommand([{ writers, path, mode }])}`,
    console: null,
  }));
}

function rowAgainstStore(
  facts: Facts,
  at: Reporter,
  row: ClusterMember & { readonly fingerprint: string },
): Finding[] {
  const entry = at.report.trusted.find(({ name }) => name === row.name);
  const finding = { check: 'trust', member: at.name } as const;
  const fixCommand = `Run: ${microctl(facts, 'doctor --fix')}`;
  if (entry === undefined) {
    // Skip a joining member, which is added to all trust stores only at the end of its join.
    if (row.role === 'PENDING') return [];
    const { name, address, certificate } = row;
    const isNode = nodesOf(facts)?.some((node) => sameAddress(node.address, address)) === true;
    return [
      {
        ...finding,
        severity: 'critical',
        problem: `${at.name} does not trust ${row.name}`,
        repair: isNode ? fixCommand : 'Resolve the membership finding for this member first',
        console: isNode
          ? inConsole('repair', `Add ${name} to the trust store of ${at.name}`)
          : null,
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
    ...(entry.fingerprint === row.fingerprint ? [] : ['a different certificate']),
  ];
  if (differences.length === 0) return [];
  return [
    {
      ...finding,
      severity: 'critical',
      problem: `The trust store of ${at.name} lists ${row.name} with ${differences.join(' and ')}`,
      repair: repairFor('TRUST_ENTRY_OUTDATED'),
      console: null,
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
        problem: `${at.name} trusts ${name} at ${address}, which gives it full access although it is not in the member table`,
        repair: isRemoved
          ? `Run: ${microctl(facts, 'doctor --fix')}`
          : `Run: ${microctl(facts, `cluster remove ${name} --address ${address} --force`)}`,
        console: isRemoved
          ? inConsole('repair', `Remove ${name} from the trust store of ${at.name}`)
          : null,
        ...(isRemoved && { fix: { kind: 'trust-remove', at: at.address, name } }),
      } satisfies Finding;
    });
}
