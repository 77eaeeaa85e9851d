/** Asking a daemon again and again whether it is ready (`waitready`). */
import { performance, sleep } from '@microcluster/dqlite/timers';
import { errorMessage } from '../errors/causes.js';
import { MicroclusterClientError } from '../errors/client-error.js';

/** Between two questions, milliseconds: a daemon that has just been started answers soon, any other may take its time. */
const FIRST_PAUSE_MS = 25;
const LONGEST_PAUSE_MS = 500;
/** One question may take this long, milliseconds; a daemon that starts slowly is asked again. */
const QUESTION_MS = 30_000;

/** How long to wait, and until when. */
export interface WaitOptions {
  /** Limit of the whole wait, milliseconds; 0, the default, waits for ever. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Called with each answer that was no yes. */
  readonly onAnswer?: (answer: string) => void;
}

/**
 * Repeats `ask` until it resolves.
 *
 * @param ask one question with a time limit, milliseconds
 * @throws MicroclusterClientError `TIMEOUT` with the last answer, or `ABORTED`
 */
export async function untilReady(
  ask: (timeoutMs: number, signal: AbortSignal | undefined) => Promise<void>,
  options: WaitOptions,
): Promise<void> {
  const { signal, timeoutMs = 0 } = options;
  const deadline = timeoutMs > 0 ? performance.now() + timeoutMs : Infinity;
  let answer = '';
  for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(2 * pause, LONGEST_PAUSE_MS)) {
    try {
      const left = Math.ceil(deadline - performance.now());
      await ask(Math.max(1, Math.min(QUESTION_MS, left)), signal);
      return;
    } catch (error) {
      stopIfAborted(signal);
      const isOver = performance.now() + pause >= deadline;
      // The limit may cut the last question short; what the daemon said before tells more.
      if (!isOver || answer === '') answer = errorMessage(error);
      if (isOver) {
        throw MicroclusterClientError.local(
          'TIMEOUT',
          `MicroCluster still not running after context deadline exceeded: ${answer}`,
          error,
        );
      }
      options.onAnswer?.(answer);
    }
    await sleep(pause, undefined, signal === undefined ? {} : { signal }).catch(() => undefined);
    stopIfAborted(signal);
  }
}

function stopIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted !== true) return;
  const text = 'Waiting for the daemon was given up';
  throw MicroclusterClientError.local('ABORTED', text, signal.reason);
}
