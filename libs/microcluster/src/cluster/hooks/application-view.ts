/** Keeps requests away from an application that has not started yet. Plain Nest does this by not listening. */
import { notStarted } from '../../errors/not-started.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import type { LifecycleHookGate } from './lifecycle-hook-gate.js';

/** The daemon as the application's routes see it: the database counts as open only once the application has started. */
export function applicationView(
  view: DaemonView & { readonly isApplicationStarting: boolean },
  hooks: Pick<LifecycleHookGate, 'runRequest'>,
): DaemonView {
  return {
    isShuttingDown: () => view.isShuttingDown(),
    databaseStatus: () =>
      view.isApplicationStarting
        ? { open: false, text: notStarted().message }
        : view.databaseStatus(),
    runRequest: (response, handle) => hooks.runRequest(response, handle),
    address: () => view.address(),
    trustedMember: (fingerprint) => view.trustedMember(fingerprint),
    preInitTrustsEverybody: () => view.preInitTrustsEverybody(),
  };
}
