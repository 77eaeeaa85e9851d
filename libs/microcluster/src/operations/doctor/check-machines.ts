/** Checks the members' disk space. */
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { reportersOf, type Reporter } from './fact-queries.js';

const MIB = 2 ** 20;
/** The database needs headroom, because it writes new snapshots and log segments before it deletes old ones. */
const FREE_WARNING = { fraction: 0.1, bytes: 1024 * MIB };
const FREE_CRITICAL = { fraction: 0.02, bytes: 128 * MIB };

export function checkMachines(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap((reporter) => disk(reporter));
}

function disk({ name, report }: Reporter): Finding[] {
  const { disk_free: free, disk_total: total } = report;
  if (total === 0) return [];
  const below = (limit: { fraction: number; bytes: number }) =>
    free < Math.min(limit.fraction * total, limit.bytes);
  if (!below(FREE_WARNING)) return [];
  return [
    {
      severity: below(FREE_CRITICAL) ? 'critical' : 'warning',
      check: 'disk',
      member: name,
      problem:
        `The disk of ${name} has ${Math.floor(free / MIB)} MiB free of ${Math.floor(total / MIB)} MiB; its ` +
        'database stops if the disk fills up',
      repair: `On ${name}, free space on the file system of the state directory`,
    },
  ];
}
