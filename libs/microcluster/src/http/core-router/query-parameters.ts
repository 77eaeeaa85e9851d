/** Parses the query parameters of Core API requests. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { badRequest } from '../../errors/microcluster-error.js';

/** Documents the parameter that {@link deadlineOf} reads. */
export const TIMEOUT_QUERY = {
  timeout_ms: 'How long the caller waits, or `0` for no limit. It determines the time for hooks.',
};

/** When the caller gives up, in milliseconds of a monotonic clock, if the request says so. */
export function deadlineOf(query: URLSearchParams): number | undefined {
  if (query.get('timeout_ms') === '0') return Infinity;
  const timeoutMs = integerParameter(query, 'timeout_ms', Number.MAX_SAFE_INTEGER);
  return timeoutMs && performance.now() + timeoutMs;
}

/** @throws MicroclusterError 400 if the parameter is present, but not an integer from 1 to `max` */
export function integerParameter(
  query: URLSearchParams,
  name: string,
  max: number,
): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text);
  throw badRequest(`The parameter ${name} must be an integer from 1 to ${max}`);
}
