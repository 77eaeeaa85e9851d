/** Starts and ends the sessions of built-in users, and lets a user change the password. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { userNamed, type UserRights } from '../../database/tables/users-table.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { ManagementServer } from '../../http/servers/management-server.js';
import { parseValue } from '../../protocol/parse-body.js';
import { clientIpIn } from '../../protocol/trusted-proxies.js';
import { passwordLoginSchema, type PasswordChange } from '../../protocol/users.js';
import type { CredentialStore } from '../credentials/credential-store.js';
import type { CredentialSync } from '../credentials/credential-sync.js';
import { hashOf, newId } from '../credentials/formats.js';
import type { LoginAudit } from '../credentials/login-audit.js';
import type { SessionActors } from '../credentials/session-actors.js';
import type { Sessions } from '../credentials/sessions.js';
import type { LoginLimits } from './login-limits.js';
import type { PasswordChecks } from './password-checks.js';
import type { UserAccounts } from './user-accounts.js';

/** @internal */
export interface UserLoginsDeps {
  readonly server: Pick<ManagementServer, 'hasUsers'>;
  readonly checks: Pick<PasswordChecks, 'check' | 'confirm'>;
  readonly limits: Pick<LoginLimits, 'countSession'>;
  readonly accounts: Pick<UserAccounts, 'changeOwnPassword'>;
  readonly sessions: Pick<Sessions, 'issue'>;
  readonly actors: Pick<SessionActors, 'confirm'>;
  readonly store: Pick<CredentialStore, 'users'>;
  readonly sync: Pick<CredentialSync, 'revoke'>;
  readonly audit: LoginAudit;
}

/** A user's new session. */
export interface UserLogin {
  /** The bearer token. */
  readonly token: string;
  readonly actor: Actor;
  /** A client that sends it with later logins is exempt from the limits that other clients have reached. */
  readonly deviceToken: string;
}

/** Lets a route of the application log the built-in users in, for example on a public server. */
export class UserLogins {
  /** @internal */
  constructor(private readonly deps: UserLoginsDeps) {}

  /**
   * Checks a password and starts a session, with the same limits and audit entries as the console's login.
   *
   * @param client.source the client's IP address
   * @throws MicroclusterError `UNAUTHENTICATED` (401), `TOO_MANY_LOGINS` (429), or `UNAVAILABLE` (503) without a quorum
   * @example
   * const { token } = await logins.logIn({ name, password }, { source: request.ip });
   */
  async logIn(
    login: {
      readonly name: string;
      readonly password: string;
      readonly deviceToken?: string | undefined;
    },
    client: { readonly source: string; readonly signal?: AbortSignal },
  ): Promise<UserLogin> {
    // Otherwise, all IPv4 clients of a dual-stack server would share the limit of one IPv6 network.
    const source = clientIpIn(client.source) ?? client.source;
    const { signal } = client;
    const { server, store, checks, limits, sessions, actors, audit } = this.deps;
    requireUsers(server);
    const { name, password } = parseValue(passwordLoginSchema, login, 'login');
    const cached = userNamed(store.users.values(), name);
    const isKnown = cached !== undefined && login.deviceToken === deviceTokenOf(cached);
    const { isRight, user } = await checks.check({ name, source, isKnown }, password, signal);
    if (!isRight) {
      // Record only a name that exists, because users type passwords into that field.
      await audit.recordFailure({ method: 'password', source, target: user?.name });
      throw new MicroclusterError('UNAUTHENTICATED', { reason: 'Wrong name or password' });
    }
    limits.countSession(user.id, performance.now());
    const { token, claims } = await sessions.issue({
      id: newId(),
      name: user.name,
      scopes: [],
      expires_at: Infinity,
      owner: { id: user.id, password_id: user.password_id },
    });
    const actor = await actors.confirm(claims);
    await audit.recordSuccess(actor, { method: 'password', source });
    return { token, actor, deviceToken: deviceTokenOf(user) };
  }

  /**
   * Revokes the actor's session on all members.
   *
   * @returns whether the database has the revocation. If not, a member that is cut off still accepts the session.
   * @throws MicroclusterError `BAD_REQUEST` if the actor has no session
   */
  async logOut({ kind, id, expiresAt }: Actor): Promise<boolean> {
    if (kind !== 'session' || id === undefined || expiresAt === undefined) {
      throw badRequest(
        'Only a session can log out; revoke an API token with `microctl api-tokens revoke`',
      );
    }
    return this.deps.sync.revoke({ id, expires_at: expiresAt.getTime() });
  }

  /**
   * @returns the new device token
   * @throws MicroclusterError `FORBIDDEN` if the current password is wrong
   * @internal
   */
  async changePassword(
    { id, name, owner }: Actor,
    change: PasswordChange,
    { source, signal }: { readonly source: string; readonly signal: AbortSignal },
  ): Promise<string> {
    const { checks, accounts } = this.deps;
    if (id === undefined || owner?.isLogin !== true) {
      throw badRequest(
        'Only a user who has logged in with a password can change it; set a new one with `microctl users change`',
      );
    }
    const typed = { field: 'current_password', password: change.current_password };
    const user = await checks.confirm({ name, owner }, typed, { source, signal });
    return deviceTokenOf(await accounts.changeOwnPassword(user, change.password, id, signal));
  }
}

/** @throws MicroclusterError `CONFLICT` @internal */
export function requireUsers({ hasUsers }: Pick<ManagementServer, 'hasUsers'>): void {
  if (hasUsers) return;
  throw new MicroclusterError('CONFLICT', {
    reason:
      'Built-in users are off; set the option management.users or MICROCLUSTER_MANAGEMENT_USERS=true on every member',
  });
}

/** Every member can check it without the database, and it says nothing about the password. */
function deviceTokenOf({ password_id }: Pick<UserRights, 'password_id'>): string {
  return hashOf(`device token ${password_id}`);
}
