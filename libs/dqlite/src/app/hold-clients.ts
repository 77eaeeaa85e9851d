/** Pauses clients during a leadership transfer, so that no statement or transaction is in flight. */
import type { DqliteClient } from '../client/index.js';

/**
 * How long to wait for work in flight. A lower value makes slow queries fail, and a higher one blocks other callers
 * longer.
 */
const HOLD_TIMEOUT_MS = 5000;

/**
 * Blocks new calls on `clients`, and writers on all members, until the returned function is called. If a client's work
 * does not finish within the timeout, its database is not held.
 */
export async function holdClients(
  clients: Iterable<DqliteClient>,
  signal: AbortSignal,
): Promise<() => Promise<void>> {
  // Hold only the clients that have connections, because holding an unused database would create it.
  const used = [...clients].filter(
    ({ stats }) => stats.idleConnections + stats.usedConnections > 0,
  );
  const wait = { signal, deadlineMs: HOLD_TIMEOUT_MS };
  const held = await Promise.allSettled(used.map((client) => client.hold(wait)));
  return async () => {
    for (const one of held) if (one.status === 'fulfilled') await one.value();
  };
}
