/** Compares the database with each member's memory (docs/internals/memory.md). */
import {
  largestRestore,
  MAX_TRANSACTION_BYTES,
  MEMORY_FACTORS,
} from '../../database/engine/memory-model.js';
import { sameAddress } from '../../protocol/address.js';
import { microctl, nodesOf, reportersOf, type Reporter } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding, Severity } from './finding.js';

const MIB = 2 ** 20;
/** The share of a member's limit from which the doctor warns. */
const WARNING_SHARE = 0.8;
/** The share from which a restore of the same data would be rejected. Only updates let it grow that far. */
const RESTORE_SHARE = MEMORY_FACTORS.database / MEMORY_FACTORS.schemaChange;

export function checkMemory(facts: Facts): Finding[] {
  const reporters = reportersOf(facts);
  return [
    ...reporters.flatMap(unmeasured),
    ...reporters.flatMap((reporter) => findingsOf(facts, reporter)),
    ...checkRestore(facts, reporters),
  ];
}

function unmeasured({ name, report: { memory_error: error } }: Reporter): Finding[] {
  if (!error) return [];
  return [
    {
      severity: 'warning',
      check: 'memory',
      member: name,
      problem: `${name} cannot measure its memory, so nothing keeps the database from outgrowing it: ${error}`,
      repair: `Let the daemon read /proc and /sys/fs/cgroup. Until then, keep the database below a third of the memory of ${name}`,
      console: null,
    },
  ];
}

/** A restore is one transaction, which the smallest member must hold beside the present data. */
function checkRestore(facts: Facts, reporters: readonly Reporter[]): Finding[] {
  const limitOf = ({ report }: Reporter): number => report.memory?.database_limit ?? 0;
  const isSpare = ({ address }: Reporter): boolean =>
    nodesOf(facts)?.some((node) => node.role === 'spare' && sameAddress(node.address, address)) ===
    true;
  const [smallest] = reporters
    .filter((reporter) => !isSpare(reporter))
    .filter((reporter) => limitOf(reporter) > 0 && reporter.report.database_size !== undefined)
    .toSorted((a, b) => limitOf(a) - limitOf(b));
  if (smallest === undefined) return [];
  const { name, report } = smallest;
  const { database_size: size = 0, database_free: free = 0 } = report;
  const largest = largestRestore(limitOf(smallest) * MEMORY_FACTORS.database, size);
  const data = `The database has ${Math.ceil((size - free) / MIB)} MiB of data`;
  const warning = { severity: 'warning', check: 'memory' } as const;
  if (size - free >= MAX_TRANSACTION_BYTES * WARNING_SHARE) {
    const problem = `${data}, and a backup of more than ${MAX_TRANSACTION_BYTES / MIB} MiB cannot be restored`;
    const repair = `Delete rows. To load a larger backup into a new cluster, import a few tables at a time: ${microctl(facts, 'import BACKUP --replace --exclude TABLE')}`;
    return [{ ...warning, member: '', problem, repair, console: null }];
  }
  // A database near its limit has a finding of its own.
  if (size - free < largest * WARNING_SHARE || size >= limitOf(smallest) * WARNING_SHARE) return [];
  const problem = `${data}, and the memory of ${name} is enough to restore a backup of about ${Math.floor(largest / MIB)} MiB over it`;
  const repair = `Give ${name} more memory. Otherwise restore a larger backup into a new cluster, which needs no room for the present data`;
  return [{ ...warning, member: name, problem, repair, console: null }];
}

function findingsOf(facts: Facts, { name, report }: Reporter): Finding[] {
  const { database_size: size = 0, database_free: free = 0, memory } = report;
  const limit = memory?.database_limit ?? 0;
  if (memory === undefined || limit === 0 || size < limit * WARNING_SHARE) return [];
  const fits = size - free <= largestRestore(limit * MEMORY_FACTORS.database, size);
  const alternative = fits
    ? ''
    : ', and a backup of this size can be restored only into a new cluster';
  const [severity, consequence]: [Severity, string] =
    size > limit * RESTORE_SHARE
      ? [
          'critical',
          'it may fail to restart or to catch up, and could not restore a backup of this size',
        ]
      : size >= limit && free < MIB
        ? ['critical', `it rejects inserts${alternative}`]
        : ['warning', `it rejects inserts when the database is full${alternative}`];
  const enough = memory.total + (size / WARNING_SHARE - limit) * MEMORY_FACTORS.database;
  const compact = `run: ${microctl(facts, 'database compact')}`;
  return [
    {
      severity,
      check: 'memory',
      member: name,
      problem: `The database has ${Math.ceil(size / MIB)} MiB, and the memory of ${name} is enough for ${Math.floor(limit / MIB)} MiB; ${consequence}`,
      repair: `Give ${name} at least ${Math.ceil(enough / MIB) + 1} MiB of memory. Otherwise delete rows, and ${compact}`,
      console: null,
    },
  ];
}
