/** Ends a member as a power failure would, as far as that is possible for one that shares its process with others. */
import type { INestApplicationContext } from '@nestjs/common';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberRuntime } from '../cluster/member/member-runtime.js';
import { isSystemError } from '../errors/system-error.js';
import { ListenerSet } from '../http/listeners/listener-set.js';

/** Process id of the member's database process; `undefined` when it has none. */
export function databaseProcessOf(app: INestApplicationContext): number | undefined {
  const runtime = app.get(MemberRuntime, { strict: false });
  return runtime.isOpen ? runtime.opened.processId : undefined;
}

/**
 * Kills the database process, cuts every connection, and stops what runs in this process, without handing
 * anything over or telling anybody. The state directory is left as it is and can be opened again once the
 * application is closed, too.
 */
export async function crashMember(app: INestApplicationContext): Promise<void> {
  const id = databaseProcessOf(app);
  if (id !== undefined) kill(id);
  const listeners = app.get(ListenerSet, { strict: false });
  const daemon = app.get(Daemon, { strict: false });
  await Promise.all([listeners.closeAll({ drainMs: 0 }), daemon.stop({ handover: false })]);
}

/** Calls `listener` when the daemon wants to end. The listener must close the application. */
export function stopRequests(app: INestApplicationContext, listener: () => void): void {
  app.get(Daemon, { strict: false }).onExitRequest(listener);
}

/** It may have ended by itself a moment ago. */
function kill(id: number): void {
  try {
    process.kill(id, 'SIGKILL');
  } catch (error) {
    if (!isSystemError(error, 'ESRCH')) throw error;
  }
}
