/** Parses the query parameters of Core API requests. */
import { badRequest } from '../../errors/microcluster-error.js';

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
