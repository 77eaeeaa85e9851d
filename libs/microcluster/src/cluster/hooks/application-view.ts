/** Keeps requests from an application that has not started yet, as plain Nest does by not listening. */
import { notStarted } from '../../errors/not-started.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import type { LifecycleHookGate } from './lifecycle-hook-gate.js';

/** The daemon as the application's own routes see it: its database opens when the application has started. */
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
