/** Compares the database with each member's memory (docs/internals/memory.md). */
import { MEMORY_FACTORS } from '../../database/engine/memory-model.js';
import { microctl, reportersOf, type Reporter } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding, Severity } from './finding.js';

const MIB = 2 ** 20;
/** The share of a member's limit from which the doctor warns. */
const WARNING_SHARE = 0.8;
/** The share from which a restore of the same data would be rejected. Only earlier releases let it grow that far. */
const RESTORE_SHARE = MEMORY_FACTORS.database / MEMORY_FACTORS.schemaChange;

export function checkMemory(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap((reporter) => findingsOf(facts, reporter));
}

function findingsOf(facts: Facts, { name, report }: Reporter): Finding[] {
  const { database_size: size = 0, database_free: free = 0, memory } = report;
  const limit = memory?.database_limit ?? 0;
  if (memory === undefined || limit === 0 || size < limit * WARNING_SHARE) return [];
  const [severity, consequence]: [Severity, string] =
    size > limit * RESTORE_SHARE
      ? [
          'critical',
          'it may fail to restart or to catch up, and could not restore a backup of this size',
        ]
      : size >= limit && free < MIB
        ? ['critical', 'it rejects inserts']
        : ['warning', 'it rejects inserts when the database is full'];
  const enough = memory.total + (size / WARNING_SHARE - limit) * MEMORY_FACTORS.database;
  const compact = `run: ${microctl(facts, 'database compact')}`;
  return [
    {
      severity,
      check: 'memory',
      member: name,
      problem: `The database has ${Math.ceil(size / MIB)} MiB, and the memory of ${name} is enough for ${Math.floor(limit / MIB)} MiB; ${consequence}`,
      repair: `Give ${name} at least ${Math.ceil(enough / MIB) + 1} MiB of memory. Otherwise delete rows, and ${compact}`,
    },
  ];
}
