/** Tells the daemon how long its caller waits, so that a hook that hangs cannot use all of that time. */
import { timerMs } from '@microcluster/dqlite/time-limit';

/** @param timeoutMs 0 and `Infinity` mean no timeout */
export function timeoutQuery(timeoutMs: number | undefined): Record<string, string> {
  if (timeoutMs === undefined) return {};
  const isFinite = timeoutMs > 0 && timeoutMs !== Infinity;
  return { timeout_ms: isFinite ? String(Math.ceil(timerMs(timeoutMs))) : '0' };
}
