/** Pauses clients during a leadership transfer, so that no statement or transaction is in flight. */
import { lockWrites } from '../client/client.js';
import { Deadline } from '../client/deadline.js';
import type { DqliteClient } from '../client/index.js';

/**
 * How long to wait for work in flight. A lower value makes slow queries fail, and a higher one blocks other callers
 * longer.
 */
const HOLD_TIMEOUT_MS = 5000;
/** The same before an optional transfer, which is postponed if the work takes longer. */
const DRAIN_TIMEOUT_MS = 1500;
/** How long to wait for the write lock alone. It allows for a few short transactions. */
const LOCK_TIMEOUT_MS = 1000;

type Resume = () => Promise<void>;

/**
 * Blocks new calls on `clients`, and writers on all members, until the returned function is called. If a client's work
 * does not finish within the timeout, only the writers are blocked, so that a long read fails no transaction. If the
 * write lock is not free either, the database is not held.
 */
export async function holdClients(
  clients: Iterable<DqliteClient>,
  signal: AbortSignal,
): Promise<Resume> {
  const hold = (client: DqliteClient): Promise<Resume> =>
    client
      .hold({ signal, deadlineMs: HOLD_TIMEOUT_MS })
      .catch(() => lockWrites(client, new Deadline({ signal, deadlineMs: LOCK_TIMEOUT_MS })));
  // Holding an unused database would create it.
  const used = [...clients].filter((client) => client.pool.hasOpenedDatabase);
  return resumeOf(await Promise.allSettled(used.map(hold)));
}

/** Like {@link holdClients}, but if work does not finish in time, it rejects and blocks nothing. */
export function drainClients(clients: Iterable<DqliteClient>): Promise<Resume> {
  return allOrNone([...clients].map((client) => client.hold({ deadlineMs: DRAIN_TIMEOUT_MS })));
}

/** Like {@link drainClients}, without the write lock, which the member that transfers leadership takes. */
export function pauseReads(clients: Iterable<DqliteClient>): Promise<Resume> {
  const deadline = new Deadline({ deadlineMs: DRAIN_TIMEOUT_MS });
  return allOrNone([...clients].map((client) => client.pool.reserve(deadline)));
}

/** Whether a call has already taken longer than a drain would wait. */
export function hasLongCall(clients: Iterable<DqliteClient>): boolean {
  return [...clients].some((client) => client.pool.longestUseMs > DRAIN_TIMEOUT_MS);
}

async function allOrNone(holds: readonly Promise<() => unknown>[]): Promise<Resume> {
  const held = await Promise.allSettled(holds);
  const resume = resumeOf(held);
  const failed = held.find((one) => one.status === 'rejected');
  if (failed === undefined) return resume;
  await resume();
  throw failed.reason;
}

function resumeOf(held: readonly PromiseSettledResult<() => unknown>[]): Resume {
  return async () => {
    for (const one of held) if (one.status === 'fulfilled') await one.value();
  };
}
