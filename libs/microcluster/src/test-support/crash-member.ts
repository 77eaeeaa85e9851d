/** Simulates a power failure, as far as that is possible for a member that shares its process with others. */
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import type { INestApplicationContext } from '@nestjs/common';
import { BusTransport } from '../cluster/bus/bus-transport.js';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberRuntime } from '../cluster/member/member-runtime.js';
import { ListenerSet } from '../http/listeners/listener-set.js';

/** The ID of the member's database process, or `undefined` if none is running. */
export function databaseProcessOf(app: INestApplicationContext): number | undefined {
  const runtime = app.get(MemberRuntime, { strict: false });
  return runtime.isOpen ? runtime.opened.processId : undefined;
}

/**
 * Kills the database process, destroys all connections and stops the daemon, without transferring leadership or
 * notifying other members. The state directory is not touched, and can be reopened once the application is closed.
 */
export async function crashMember(app: INestApplicationContext): Promise<void> {
  const id = databaseProcessOf(app);
  if (id !== undefined) kill(id);
  app.get(BusTransport, { strict: false }).destroy();
  const listeners = app.get(ListenerSet, { strict: false });
  const daemon = app.get(Daemon, { strict: false });
  daemon.abandonReset();
  await Promise.all([listeners.closeAll({ drainMs: 0 }), daemon.stop({ handover: false })]);
}

/** Calls `listener` when the daemon requests to exit. The listener must close the application. */
export function stopRequests(app: INestApplicationContext, listener: () => void): void {
  app.get(Daemon, { strict: false }).onExitRequest(listener);
}

/** Ignores a process that has already exited. */
function kill(id: number): void {
  try {
    process.kill(id, 'SIGKILL');
  } catch (error) {
    if (!isSystemError(error, 'ESRCH')) throw error;
  }
}
