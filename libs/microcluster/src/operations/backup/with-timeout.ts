/** A deadline for work on a storage. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';

/** Rejects at the timeout even if `work` ignores its signal, as a call to a hanging file system does. */
export async function withTimeout<T>(
  what: string,
  timeoutMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  const limit =
    timeoutMs < 60_000 ? `${timeoutMs / 1_000} seconds` : `${timeoutMs / 60_000} minutes`;
  const message = `${what} did not finish within ${limit}; check the storage and the network`;
  const timer = setTimeout(() => timeout.abort(new Error(message)), timeoutMs).unref();
  try {
    const result = work(anySignal(signal, timeout.signal));
    await untilAbort(result, timeout.signal);
    timeout.signal.throwIfAborted();
    return await result;
  } finally {
    clearTimeout(timer);
  }
}
