/** Polls a daemon until it is ready (`waitready`). */
import { backoffDelay, performance, sleep } from '@microcluster/dqlite/internal/timers';
import { errorMessage } from '../errors/causes.js';
import { MicroclusterClientError } from '../errors/client-error.js';

/**
 * The pause between polls starts at this many milliseconds and doubles, because a daemon that has just started is
 * usually ready soon.
 */
const FIRST_PAUSE_MS = 25;
const LONGEST_PAUSE_MS = 500;
/** The timeout of one poll, in milliseconds. After it expires, polling continues. */
const POLL_TIMEOUT_MS = 30_000;

/** Options for waiting until a daemon is ready. */
export interface WaitOptions {
  /** The timeout of the whole wait, in milliseconds. The default, 0, waits forever. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Called with the error message of each failed poll. */
  readonly onAnswer?: (lastError: string) => void;
  /** Whether the error of a poll ends the wait, because more polls cannot succeed. */
  readonly isFatal?: (error: unknown) => boolean;
}

/**
 * Calls `poll` until it resolves.
 *
 * @param poll polls once, with a timeout in milliseconds
 * @throws MicroclusterClientError `TIMEOUT` with the last error message, or `ABORTED`
 */
export async function untilReady(
  poll: (timeoutMs: number, signal: AbortSignal | undefined) => Promise<void>,
  options: WaitOptions,
): Promise<void> {
  const { signal, timeoutMs = 0 } = options;
  const deadline = timeoutMs > 0 ? performance.now() + timeoutMs : Infinity;
  let lastError = '';
  for (let pause = FIRST_PAUSE_MS; ; pause = backoffDelay(pause, LONGEST_PAUSE_MS)) {
    try {
      const left = Math.ceil(deadline - performance.now());
      await poll(Math.max(1, Math.min(POLL_TIMEOUT_MS, left)), signal);
      return;
    } catch (error) {
      stopIfAborted(signal);
      if (options.isFatal?.(error) === true) throw error;
      const isOver = performance.now() + pause >= deadline;
      // Keep the daemon's previous message if the deadline has cut the last poll short.
      if (!isOver || lastError === '') lastError = errorMessage(error);
      if (isOver) {
        throw MicroclusterClientError.local(
          'TIMEOUT',
          `MicroCluster still not running after context deadline exceeded: ${lastError}`,
          error,
        );
      }
      options.onAnswer?.(lastError);
    }
    await sleep(pause, signal === undefined ? {} : { signal }).catch(() => undefined);
    stopIfAborted(signal);
  }
}

function stopIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted !== true) return;
  const text = 'Waiting for the daemon was aborted';
  throw MicroclusterClientError.local('ABORTED', text, signal.reason);
}
