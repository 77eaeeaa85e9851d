/** Decides about `?target=`. A request for another member is forwarded or rejected, and never runs on this one. */
import { badRequest, type MicroclusterError } from '../../errors/microcluster-error.js';
import { PRE_INIT_LISTENER } from './listener-names.js';
import type { RequestContext } from './request-context.js';

/** The member that a query names, or an empty string. Conflicting values yield a list, which is no member's name. */
export function targetIn(query: string | URLSearchParams): string {
  return query === '' ? '' : [...new Set(new URLSearchParams(query).getAll('target'))].join();
}

/** A request is forwarded with this member's certificate, so its caller must have the same rights. */
export function mayForward({ trusted, listener }: RequestContext): boolean {
  return trusted && listener !== PRE_INIT_LISTENER;
}

/**
 * The error for a request that will not be forwarded, or `undefined` if it may run on this member.
 *
 * @param ownName the name of this member
 */
export function wrongMemberError(
  query: string | URLSearchParams,
  ownName: string | undefined,
): MicroclusterError | undefined {
  const target = targetIn(query);
  if (target === '' || target === ownName) return undefined;
  return badRequest(
    `This request cannot be forwarded to "${target}". Send it directly to that member`,
  );
}
