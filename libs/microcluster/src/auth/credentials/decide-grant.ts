/** No credential issues one with more scopes or a later expiry than its own. Times are Unix milliseconds. */
import type { UsersTable } from '../../database/tables/users-table.js';
import { checkField, inField } from '../../errors/field-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { ScopeCatalog } from '../../protocol/scopes.js';
import { timeText } from './session-claims.js';

/**
 * Returns the scopes and presets of a new credential.
 *
 * @throws InvalidValueError if one is unknown; MicroclusterError `FORBIDDEN` if the issuer lacks one
 */
export function decideScopes(
  catalog: ScopeCatalog,
  issuer: Actor,
  requested: readonly string[],
): string[] {
  const grants = checkField('scopes', () => catalog.parse(requested));
  const excess = grants.filter((grant) => !catalog.covers(issuer.scopes, [grant]));
  if (excess.length === 0) return grants;
  const reason = `You cannot grant ${excess.join(', ')}, because you have only ${issuer.scopes.join(', ')}; request fewer scopes, or run microctl on a member`;
  throw inField('scopes', new MicroclusterError('FORBIDDEN', { reason }));
}

/** The error for a credential that would not end with the user who issues it. */
export function ownerChanged(): MicroclusterError {
  return new MicroclusterError('FORBIDDEN', {
    reason: 'The user to whom your credential belongs was removed, or has fewer rights now',
  });
}

/**
 * Call it in the transaction that stores a credential, because a concurrent change of the user has not seen that one.
 *
 * @throws MicroclusterError `FORBIDDEN` if the issuer depends on a user who lacks one of the grants
 */
export async function requireOwnerHas(
  catalog: ScopeCatalog,
  users: Pick<UsersTable, 'byId'>,
  { owner }: Actor,
  grants: readonly string[],
): Promise<void> {
  if (owner === undefined) return;
  const [user] = await users.byId([owner.id]);
  if (!catalog.covers(user?.scopes ?? [], grants)) throw ownerChanged();
}

/** The grants that allow only what both lists allow. */
export function commonGrants(
  catalog: ScopeCatalog,
  first: readonly string[],
  second: readonly string[],
): string[] {
  const kept = first.filter((grant) => second.includes(grant) || catalog.covers(second, [grant]));
  const lost = first.filter((grant) => !kept.includes(grant));
  const parts = second.filter((it) => catalog.covers(lost, [it]) && !catalog.covers(kept, [it]));
  return [...kept, ...parts];
}

export interface TokenExpiry {
  /** `null` if the token never expires. */
  readonly expiresAt: number | null;
  /** Set if the caller asked for no expiry, and got one. */
  readonly warning: string | null;
}

/**
 * @param seconds the requested lifetime, where 0 means unlimited. Default: as long as the issuer's credential allows.
 * @throws MicroclusterError `FORBIDDEN` if the requested lifetime ends after the issuer's credential
 */
export function decideTokenExpiry(
  issuer: Actor,
  seconds: number | undefined,
  now: number,
): TokenExpiry {
  const requested = seconds ? now + seconds * 1000 : null;
  // A user's token depends on the user instead of the session, so a user needs no shell to create a lasting one.
  const limit = issuer.owner?.isLogin === true ? undefined : issuer.expiresAt?.getTime();
  if (limit === undefined || (requested !== null && requested <= limit)) {
    return { expiresAt: requested, warning: null };
  }
  const credential = issuer.kind === 'api-token' ? 'API token' : 'session';
  const advice =
    'For a token that lasts longer, run `microctl api-tokens create` on a member, without --url.';
  const rule = `A token cannot outlast the ${credential} that creates it`;
  if (seconds === undefined) {
    return { expiresAt: limit, warning: `${rule}, so it expires at ${timeText(limit)}. ${advice}` };
  }
  const reason = `${rule}, and yours expires at ${timeText(limit)}. Choose a shorter lifetime or none. ${advice}`;
  throw inField('expires_in_seconds', new MicroclusterError('FORBIDDEN', { reason }));
}
