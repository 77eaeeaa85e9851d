/** Reports that the cluster awaits a restore. */
import { REBUILD_CHECK } from '../../protocol/rebuild.js';
import { microctl } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { failedChecksOf } from './member-results.js';

export function awaitsRestore(facts: Facts): boolean {
  return facts.members
    .flatMap((member) => failedChecksOf(facts, member))
    .some(({ name, custom }) => name === REBUILD_CHECK && !custom);
}

export function checkRebuild(facts: Facts): Finding[] {
  if (!awaitsRestore(facts)) return [];
  return [
    {
      severity: 'warning',
      check: REBUILD_CHECK,
      member: '',
      problem: 'The cluster awaits a restore, so the application has not started',
      repair:
        'Add the other members under their former names. Then restore a backup in the console, or run: ' +
        `${microctl(facts, 'restore FILE')}. To start without a backup, run: ${microctl(facts, 'start-empty')}`,
      console: {
        advice:
          'Add the other members under their former names. Then restore a backup, or start without one',
        actions: [{ kind: 'add-member' }, { kind: 'restore-backup' }, { kind: 'start-empty' }],
      },
    },
  ];
}
