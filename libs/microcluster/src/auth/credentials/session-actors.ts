/** Turns a session's verified claims into an actor. A user's session has the rights that the user has now. */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { ScopeCatalog } from '../../protocol/scopes.js';
import type { CredentialStore } from './credential-store.js';
import type { CredentialSync } from './credential-sync.js';
import { commonGrants } from './decide-grant.js';
import type { SessionClaims, SessionGrant } from './session-claims.js';
import type { Sessions } from './sessions.js';

export interface SessionActorsDeps {
  readonly store: Pick<CredentialStore, 'users'>;
  readonly sync: Pick<CredentialSync, 'refreshSession'>;
  readonly sessions: Pick<Sessions, 'requireValid'>;
  readonly scopes: ScopeCatalog;
}

export class SessionActors {
  constructor(private readonly deps: SessionActorsDeps) {}

  /** Uses the cached users. Returns `undefined` if the session has ended with its user or the password. */
  find({ id, name, scopes, expires_at, owner }: SessionGrant): Actor | undefined {
    const actor: Actor = { kind: 'session', id, name, scopes, expiresAt: new Date(expires_at) };
    if (owner === undefined) return actor;
    const user = this.deps.store.users.get(owner.id);
    if (user === undefined) return undefined;
    if (user.password_id !== owner.password_id && user.changed_in_session !== id) return undefined;
    return {
      ...actor,
      scopes: owner.scopes
        ? commonGrants(this.deps.scopes, owner.scopes, user.scopes)
        : user.scopes,
      owner: { id: user.id, isLogin: owner.scopes === undefined },
    };
  }

  /**
   * Reads the session's revocation and its user first. If that takes too long, the cache decides, because operators
   * need their sessions most without a quorum. A rejection waits longer, because the cache may lack a new user.
   *
   * @throws MicroclusterError `UNAUTHENTICATED`
   */
  async confirm(session: SessionClaims, { isChange = false } = {}): Promise<Actor> {
    const { sync, sessions } = this.deps;
    const fallback = isChange ? 'change' : 'read';
    await sync.refreshSession(session, this.find(session) && fallback);
    const actor = this.find(sessions.requireValid(session));
    if (actor !== undefined) return actor;
    throw new MicroclusterError('UNAUTHENTICATED', {
      reason: 'The session has ended, because its user was removed or has a new password',
    });
  }
}
