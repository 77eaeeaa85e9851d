/** The situations in which a request can arrive, and the rejections in each. */
import type { ListenerLetter, Row } from './catalog.js';
import type { Caller, State } from './subject.js';

/** A listener and a caller. */
export interface Situation {
  readonly listener: ListenerLetter;
  readonly caller: Caller;
}

/** The open listeners in each state, with every kind of caller. */
export const situations: Readonly<Record<State, readonly Situation[]>> = {
  'not initialised': [...socket(), ...network('P'), ...additional()],
  starting: [...socket(), ...network('P'), ...additional()],
  ready: [...socket(), ...network('N'), ...additional()],
  'shutting down': socket(),
};

/** An error response that is sent before any handler runs. */
export interface Rejection {
  readonly status: number;
  readonly error: string;
}

/**
 * Applies the checks in the protocol's order (protocol.md, "Order of checks").
 *
 * @param rowsOfPath the endpoints with the same path
 * @returns undefined if the request reaches the handler
 */
export function rejection(
  rowsOfPath: readonly Row[],
  method: string,
  state: State,
  { listener, caller }: Situation,
): Rejection | undefined {
  const served = rowsOfPath.filter((row) => row.listeners.includes(listener));
  const [first] = served;
  if (first === undefined) return { status: 404, error: 'not found' };
  const row = served.find((candidate) => candidate.method === method);
  const { beforeInit, duringShutdown = false } = row ?? first;

  if (state === 'shutting down' && !duringShutdown)
    return { status: 503, error: 'Daemon is shutting down' };
  if (!beforeInit && state === 'not initialised')
    return { status: 503, error: 'Database is not yet initialized' };
  if (!beforeInit && state === 'starting')
    return { status: 503, error: 'Database is still starting' };
  if (!['GET', 'PUT', 'POST', 'DELETE', 'PATCH'].includes(method))
    return { status: 404, error: `Method '${method}' not found` };

  const forbidden = !isTrusted({ listener, caller }) && row?.untrusted !== true;
  const trustComesFirst = first.path.endsWith('/database');
  if (forbidden && trustComesFirst) return { status: 403, error: 'not authorized' };
  if (row === undefined) return { status: 501, error: 'not implemented' };
  if (forbidden) return { status: 403, error: 'not authorized' };
  return undefined;
}

/**
 * The control socket and the pre-init listener trust every caller. Other listeners trust members that send the right
 * Host header.
 */
export function isTrusted({ listener, caller }: Situation): boolean {
  return listener === 'U' || listener === 'P' || caller === 'member';
}

function socket(): Situation[] {
  return [{ listener: 'U', caller: 'socket' }];
}

/** An additional server serves no Core API endpoint, so two kinds of caller are enough. */
function additional(): Situation[] {
  return [
    { listener: 'A', caller: 'member' },
    { listener: 'A', caller: 'anonymous' },
  ];
}

function network(listener: 'N' | 'P'): Situation[] {
  const callers: Caller[] = ['member', 'unknown', 'anonymous', 'expired', 'wrong host'];
  return callers.map((caller) => ({ listener, caller }));
}
