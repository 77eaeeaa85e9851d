/** Reports the destinations of scheduled backups that fail. */
import { reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkBackups(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap(({ name, report }) =>
    (report.backups ?? []).flatMap(({ destination, failure, newest }): Finding[] => {
      // Report nothing without a leader, because a failed backup only repeats that problem.
      if (failure === undefined || report.leader === '') return [];
      const last = newest === undefined ? '' : ` (the newest is from ${newest.toISOString()})`;
      const settings =
        destination === 's3'
          ? 'the bucket, the endpoint and the credentials'
          : 'the directory and its disk';
      return [
        {
          severity: 'warning',
          check: 'backups',
          member: name,
          problem: `Scheduled backups fail on ${name}${last}: ${failure}`,
          repair: `Check ${settings} on ${name}. The daemon retries by itself`,
        },
      ];
    }),
  );
}
