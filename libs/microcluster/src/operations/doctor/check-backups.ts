/** Reports the destinations of backups that fail, and backups that would be lost with the cluster's machines. */
import { inConsole } from './console-repair.js';
import { microctl, reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkBackups(facts: Facts): Finding[] {
  return [...failingDestinations(facts), ...missingOffSiteCopy(facts)];
}

function failingDestinations(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap(({ name, report }) =>
    (report.backups ?? []).flatMap(({ destination, failure, newest }): Finding[] => {
      // Report nothing without a leader, because a failed backup only repeats that problem.
      if (failure === undefined || report.leader === '') return [];
      const last = newest === undefined ? '' : ` (the newest is from ${newest.toISOString()})`;
      const test =
        destination === 's3'
          ? `. To test the destination, run: ${microctl(facts, 'backups test')}`
          : '';
      return [
        {
          severity: 'warning',
          check: 'backups',
          member: name,
          problem: `Scheduled backups fail on ${name}${last}: ${failure}`,
          repair: `Remove that cause. The daemon retries by itself${test}`,
          console: inConsole(
            'open-backups',
            `Remove that cause. The daemon retries by itself${test && '. To test the destination, choose “Test” in its settings'}`,
          ),
        },
      ];
    }),
  );
}

function missingOffSiteCopy(facts: Facts): Finding[] {
  const destinations = reportersOf(facts).flatMap(({ report }) =>
    report.leader === '' ? [] : (report.backups ?? []),
  );
  const hasCopy = destinations.some(
    (it) => (it.destination === 's3' || it.off_site === true) && it.newest !== undefined,
  );
  // An operator who has turned the automatic backups off needs no reminder.
  if (hasCopy || !destinations.some(({ destination }) => destination === 'automatic')) return [];
  return [
    {
      severity: 'info',
      check: 'offsite-backup',
      member: '',
      problem: "All backups are on the cluster's own machines, and would be lost with them",
      repair: `Set an S3 destination on the console's Backups page, or run: ${microctl(facts, 'backups set --help')}`,
      console: inConsole('set-backup-destination', 'Set an S3 destination'),
    },
  ];
}
