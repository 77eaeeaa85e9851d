/** Finds the next leader, and retries a request that the former leader could not complete. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { isClientError } from '../../errors/client-error.js';
import { specificError } from '../../errors/specific-error.js';
import { sameAddress } from '../../protocol/address.js';

/** The polling interval, in milliseconds. */
const LEADER_POLL = 100;
/** In milliseconds. Many times longer than a leadership transfer or an election. */
const SUCCESSION_TIMEOUT_MS = 10_000;

/** Returns the current leader's address, or `undefined` if there is no leader. */
export type FindLeader = (signal: AbortSignal) => Promise<string | undefined>;

/**
 * Waits until a member other than `former` is the leader.
 *
 * @param timeoutMs how long to wait, in milliseconds
 * @returns the new leader's address
 * @throws MicroclusterError `UNAVAILABLE` on timeout; the reason of `signal` if it aborts
 */
export async function leaderAfter(
  former: string,
  findLeader: FindLeader,
  signal: AbortSignal,
  timeoutMs = SUCCESSION_TIMEOUT_MS,
): Promise<string> {
  const timeout = timeLimit(timeoutMs);
  const either = anySignal(signal, timeout);
  try {
    for (;;) {
      const leader = await findLeader(either);
      if (leader !== undefined && !sameAddress(leader, former)) return leader;
      await sleep(LEADER_POLL, { signal: either });
    }
  } catch (error) {
    signal.throwIfAborted();
    if (!timeout.aborted) throw error;
    const message = `${former} is no longer the leader, and no new leader has been found`;
    throw specificError('NO_LEADER', message, { cause: error });
  }
}

/**
 * Calls the leader. If it responds with 503 and leadership has changed, retries once on the new leader.
 *
 * This happens if the leader is being removed and an interrupted removal has already deleted its row. It transfers
 * leadership, but cannot forward the request, because its successor no longer trusts it.
 *
 * @returns the result of `call`
 * @throws any error of `call`
 */
export async function callLeader<T>(
  leader: string,
  call: (address: string) => Promise<T>,
  findLeader: () => Promise<string | undefined>,
): Promise<T> {
  try {
    return await call(leader);
  } catch (error) {
    if (!isClientError(error, 'REPLIED') || error.status !== 503) throw error;
    const now = await findLeader().catch(() => undefined);
    if (now === undefined || sameAddress(now, leader)) throw error;
    return call(now);
  }
}
