/** Reports the members whose application may still use data that a restore has replaced. */
import type { PendingRestore } from '../../protocol/restore.js';
import { reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkRestore(facts: Facts): Finding[] {
  return reportersOf(facts).flatMap(({ name, report: { pending_restore: pending } }): Finding[] => {
    if (pending === undefined) return [];
    const cause = pending.hook_failed
      ? 'an @OnRestore() hook has failed'
      : 'it has not restarted since';
    return [
      {
        severity: 'warning',
        check: 'restore',
        member: name,
        problem: `${name} may still use data from before the restore: ${cause}`,
        repair: repairOf(name, pending),
        console: null,
      },
    ];
  });
}

function repairOf(name: string, { restart, obstacle }: PendingRestore): string {
  if (restart === 'manual') return `Restart the daemon on ${name}. Restart one member at a time`;
  if (restart === undefined)
    return `Look for restore-hook-failed in the log of ${name}. The daemon retries by itself`;
  return `Wait until ${name} restarts by itself${obstacle === undefined ? '' : ` (${obstacle})`}`;
}
