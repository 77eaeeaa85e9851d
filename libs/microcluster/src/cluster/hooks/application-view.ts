/** Keeps requests away from an application that has not started yet. Plain Nest does this by not listening. */
import { notStarted } from '../../errors/not-started.js';
import { restoreAwaited } from '../../errors/restore-awaited.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import type { LifecycleHookGate } from './lifecycle-hook-gate.js';
import type { RunningHooks } from './running-hooks.js';

/**
 * The daemon as the application's routes see it: the database counts as open only once the application has started. A
 * request from one of this member's cluster hooks is the exception, and may use the database whenever that hook may.
 */
export function applicationView(
  view: DaemonView & {
    name(): string;
    readonly isApplicationStarting: boolean;
    readonly awaitsRestore: boolean;
  },
  hooks: Pick<LifecycleHookGate, 'runRequest'>,
  running: Pick<RunningHooks, 'has'>,
): DaemonView {
  return {
    isShuttingDown: () => view.isShuttingDown(),
    databaseStatus: (hookCall) => {
      if (!view.isApplicationStarting || running.has(hookCall))
        return view.databaseStatus(hookCall);
      return view.awaitsRestore
        ? { open: false, text: restoreAwaited().message, reason: 'RESTORE_AWAITED' }
        : { open: false, text: notStarted().message };
    },
    runRequest: (response, handle, hookCall) =>
      hooks.runRequest(response, handle, { hasPriority: running.has(hookCall) }),
    name: () => view.name(),
    address: () => view.address(),
    trustedMember: (fingerprint) => view.trustedMember(fingerprint),
    preInitTrustsEverybody: () => view.preInitTrustsEverybody(),
  };
}
