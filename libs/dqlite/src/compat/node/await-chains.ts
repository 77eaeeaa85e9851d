/**
 * Finds out whether a function is waiting for the running code. V8 exposes that only in its asynchronous stack traces. A
 * trace ends at a promise with several consumers, so a missing function proves nothing.
 */

/** Enough for TypeORM's frames and a deep call chain of the application. */
const MAX_FRAMES = 64;

export interface AwaitChain {
  readonly stack?: unknown;
}

/** Awaits `result` in a frame that {@link reachesMarker} recognizes. */
export async function awaitWithMarker(result: Promise<unknown>): Promise<unknown> {
  return await result;
}

/** Call it in the continuation of a promise. V8 formats the trace only when it is read. */
export function captureAwaitChain(): AwaitChain {
  const chain = {};
  const { stackTraceLimit } = Error;
  Reflect.set(Error, 'stackTraceLimit', MAX_FRAMES);
  Error.captureStackTrace(chain);
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return chain;
}

/** `Promise.all()` does not count, because it stops waiting when another branch fails. */
export function reachesMarker({ stack }: AwaitChain): boolean {
  const [frames = '', afterMarker] = String(stack).split(`async ${awaitWithMarker.name} `);
  return afterMarker !== undefined && !frames.includes('async Promise.');
}
