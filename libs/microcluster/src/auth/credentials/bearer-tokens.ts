/** Checks sessions and API tokens that do not arrive in a request to a route. */
import { ConfigurationError } from '../../errors/expected-failure.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { withIdentity, type IdentifiedActor } from '../../http/access/actor.js';
import type { Authorizer } from '../../http/authorization/authorizer.js';
import type { Credentials } from '../../http/authorization/credentials.js';
import type { ScopeCatalog } from '../../protocol/scopes.js';

/** @internal */
export interface BearerTokensDeps {
  readonly credentials: Credentials;
  readonly authorizer: Pick<Authorizer, 'allows'>;
  readonly scopes: Pick<ScopeCatalog, 'requireDeclared'>;
  /** Whether this member keeps its credentials current. */
  readonly isEnabled: boolean;
}

/** Lets a gateway accept the same credentials as a route with `@RequireScope()`. */
export class BearerTokens {
  /** @internal */
  constructor(private readonly deps: BearerTokensDeps) {}

  /**
   * Checks a session or an API token, and watches it until `signal` aborts. It writes no audit entry.
   *
   * @param token any value that the client has sent
   * @param options.signal abort it when the connection closes
   * @returns the actor, and a signal that aborts when the credential expires, is revoked or loses a scope
   * @throws MicroclusterError `UNAUTHENTICATED` (401), `SCOPE_MISSING` (403), or `UNAVAILABLE` (503) without a quorum
   * @example
   * const { actor, ended } = await tokens.authorize(token, { scope: 'volumes:read', signal });
   */
  async authorize(
    token: unknown,
    { scope, signal }: { readonly scope: string; readonly signal: AbortSignal },
  ): Promise<{ readonly actor: IdentifiedActor; readonly ended: AbortSignal }> {
    const { credentials, authorizer, scopes, isEnabled } = this.deps;
    scopes.requireDeclared(scope, 'BearerTokens.authorize()');
    if (!isEnabled) {
      throw new ConfigurationError(
        'This member accepts no credentials. Turn on the management server or management.users, or add a route with @RequireScope()',
      );
    }
    const found = await credentials.authenticate({
      // A connection can carry changes, so it needs the same check as one.
      method: 'POST',
      path: '',
      query: new URLSearchParams(),
      headers: typeof token === 'string' ? { authorization: `Bearer ${token.trim()}` } : {},
      source: '',
      scope,
      closed: signal,
    });
    signal.throwIfAborted();
    if (found === undefined) {
      const reason = 'The credential is not recognized; send a session or an API token';
      throw new MicroclusterError('UNAUTHENTICATED', { reason });
    }
    if (!authorizer.allows(found.actor, scope))
      throw new MicroclusterError('SCOPE_MISSING', { scope });
    return { actor: withIdentity(found.actor), ended: found.ended };
  }
}
