/** Suggests a compaction when most of the database is free pages. */
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { microctl, reportersOf } from './fact-queries.js';

const MIB = 2 ** 20;
/** A smaller gain is not worth a command, because a member's log alone can be as large. */
const MIN_FREE_BYTES = 16 * MIB;

export function checkFreePages(facts: Facts): Finding[] {
  const { database_size: size = 0, database_free: free = 0 } =
    reportersOf(facts).find(({ report }) => report.database_free)?.report ?? {};
  if (free < MIN_FREE_BYTES || free <= size / 2) return [];
  return [
    {
      severity: 'info',
      check: 'disk',
      member: '',
      problem: `Deleted data takes ${Math.floor(free / MIB)} MiB of the database's ${Math.ceil(size / MIB)} MiB, in the memory and on the disk of the members`,
      repair: `Unless new data will fill that space, run: ${microctl(facts, 'database compact')}`,
    },
  ];
}
