/** Connects to whichever IP of a host name works (RFC 8305). */
import { isIP } from 'node:net';
import { anySignal } from '../any-signal.js';
import { timeLimit } from '../time-limit.js';
import { untilAbort } from '../until-abort.js';
import { resolver } from './resolver.js';

/** How long an attempt runs alone before the next IP is tried too. */
const ATTEMPT_DELAY_MS = 250;

/** Opens a connection to one IP. It must close the connection if it rejects, and reject when `signal` aborts. */
export type Attempt<T> = (ip: string, signal: AbortSignal) => Promise<T>;

/**
 * Resolves `host` and returns the first connection that succeeds. Node's `autoSelectFamily` would stop at the first IP
 * that accepts TCP connections, but an outdated IP may belong to another server, which only the TLS handshake reveals.
 *
 * @param close closes a connection that is not needed
 * @throws the resolver's error, the error of the first IP, or the reason of `signal`
 */
export async function connectToHost<T>(
  host: string,
  signal: AbortSignal,
  attempt: Attempt<T>,
  close: (connection: T) => void,
): Promise<T> {
  if (isIP(host) !== 0) return attempt(host, signal);
  return connectToAny(await resolver.resolve(host, signal), signal, attempt, close);
}

/** See {@link connectToHost}. */
export async function connectToAny<T>(
  ips: readonly string[],
  signal: AbortSignal,
  attempt: Attempt<T>,
  close: (connection: T) => void,
): Promise<T> {
  const connected = new AbortController();
  const over = anySignal(signal, connected.signal);
  const connect = async (ip: string): Promise<T> => {
    const connection = await attempt(ip, over);
    if (connected.signal.aborted) {
      close(connection);
      throw new Error(`${ip} responded after another IP`);
    }
    connected.abort();
    return connection;
  };
  const attempts: Promise<T>[] = [];
  for (const ip of ips) {
    signal.throwIfAborted();
    const started = connect(ip);
    attempts.push(started);
    const delay = anySignal(over, timeLimit(ATTEMPT_DELAY_MS));
    await untilAbort(Promise.allSettled([started]), delay);
    if (over.aborted) break;
  }
  return Promise.any(attempts).catch((error: AggregateError) => {
    throw error.errors[0];
  });
}
