/** Adds, changes and removes the built-in users. A change of rights and its effect on tokens are one transaction. */
import type { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import type { CoreTables, Tables } from '../../cluster/records/core-tables.js';
import { userNamed, type UserRecord } from '../../database/tables/users-table.js';
import { checkField, inField } from '../../errors/field-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import type { ScopeCatalog } from '../../protocol/scopes.js';
import { formatTime } from '../../protocol/time.js';
import type { User, UserChange, UserRequest } from '../../protocol/users.js';
import type { CredentialSync } from '../credentials/credential-sync.js';
import { commonGrants, decideScopes } from '../credentials/decide-grant.js';
import { newId } from '../credentials/formats.js';
import type { PasswordHasher } from './password-hasher.js';
import { requireStrongPassword } from './password-rules.js';

/** Every member reads all users, and keeps their rights in memory. */
export const MAX_USERS = 1000;

type StoredPassword = Pick<UserRecord, 'password_hash' | 'password_id' | 'changed_in_session'>;

export interface UserAccountsDeps {
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly sync: Pick<CredentialSync, 'announceChange'>;
  readonly hasher: Pick<PasswordHasher, 'hash'>;
  readonly scopes: ScopeCatalog;
  readonly clock: Pick<ClusterClock, 'now'>;
}

export class UserAccounts {
  constructor(private readonly deps: UserAccountsDeps) {}

  async list(signal: AbortSignal): Promise<User[]> {
    return (await this.deps.coreTables.read(({ users }) => users.all(), { signal })).map(describe);
  }

  /**
   * @param isFirst requires that the cluster has never had a user
   * @throws MicroclusterError `CONFLICT` if the name is taken, and `FORBIDDEN` if the user would exceed `actor`
   */
  async add(
    actor: Actor,
    request: UserRequest,
    signal: AbortSignal,
    { isFirst = false } = {},
  ): Promise<User> {
    const user: UserRecord = {
      id: newId(),
      name: request.name,
      scopes: decideScopes(this.deps.scopes, actor, request.scopes),
      ...(await this.newPassword(request.password, request.name, signal)),
      created_at: this.deps.clock.now().getTime(),
      created_by: actor.name,
    };
    await this.write({ idempotent: true }, async ({ users }) => {
      const all = await users.all();
      // Stop if an earlier attempt has committed.
      if (all.some(({ id }) => id === user.id)) return;
      if (isFirst && (await users.exists())) {
        const reason = 'The cluster has had a user before, so the setup adds none; log in instead';
        throw new MicroclusterError('CONFLICT', { reason });
      }
      requireRoom(all, user.name);
      await users.put(user);
    });
    return describe(user);
  }

  /** A new password ends all sessions of the user. @throws MicroclusterError `RECORD_NOT_FOUND` or `FORBIDDEN` */
  async change(actor: Actor, name: string, change: UserChange, signal: AbortSignal): Promise<User> {
    const scopes = change.scopes && decideScopes(this.deps.scopes, actor, change.scopes);
    const password =
      change.password === undefined ? {} : await this.newPassword(change.password, name, signal);
    return this.write({ idempotent: true }, async (tables) => {
      const before = await this.managedBy(actor, name, tables);
      const user = { ...before, ...password, scopes: scopes ?? before.scopes };
      await tables.users.put(user);
      if (scopes !== undefined) await this.restrictTokens(user.id, scopes, tables);
      return describe(user);
    });
  }

  /** @throws MicroclusterError `RECORD_NOT_FOUND` or `FORBIDDEN` */
  remove(actor: Actor, name: string): Promise<void> {
    return this.write({ idempotent: false }, async (tables) => {
      const { id } = await this.managedBy(actor, name, tables);
      await tables.users.remove(id);
      await this.restrictTokens(id, [], tables);
    });
  }

  /**
   * Replaces the password that the user has just presented, and ends all sessions but `session`.
   *
   * @throws MicroclusterError `CONFLICT` if the password has changed since `verified` was read
   */
  async changeOwnPassword(
    verified: UserRecord,
    password: string,
    session: string,
    signal: AbortSignal,
  ): Promise<StoredPassword> {
    const stored = await this.newPassword(password, verified.name, signal);
    await this.write({ idempotent: true }, async ({ users }) => {
      const user = (await users.all()).find(({ id }) => id === verified.id);
      if (user?.password_id === stored.password_id) return;
      if (user?.password_id !== verified.password_id) {
        const reason = 'Another request has changed your password meanwhile; log in again';
        throw new MicroclusterError('CONFLICT', { reason });
      }
      await users.put({ ...user, ...stored, changed_in_session: session });
    });
    return stored;
  }

  private async newPassword(
    password: string,
    name: string,
    signal: AbortSignal,
  ): Promise<StoredPassword> {
    checkField('password', () => requireStrongPassword(password, name));
    const password_hash = await this.deps.hasher.hash(password, signal);
    return { password_hash, password_id: newId(), changed_in_session: null };
  }

  /** Setting a password grants the user's rights, so an actor manages only users whose rights it has. */
  private async managedBy(actor: Actor, name: string, { users }: Tables): Promise<UserRecord> {
    const user = userNamed(await users.all(), name);
    if (user === undefined) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `User ${quoted(name)}` });
    }
    if (user.id === actor.owner?.id) {
      throw new MicroclusterError('FORBIDDEN', {
        reason:
          'You cannot change or remove your own user here; use "Change password" in the console, or ask another administrator',
      });
    }
    // `admin` also covers a scope that this release no longer declares.
    if (actor.scopes.includes('admin') || this.deps.scopes.covers(actor.scopes, user.scopes))
      return user;
    throw new MicroclusterError('FORBIDDEN', {
      reason: `You cannot change or remove "${user.name}", who has rights that you lack; ask an administrator`,
    });
  }

  /** Rewrites the tokens instead of checking their owner on each use, so that every release enforces the change. */
  private async restrictTokens(
    owner: string,
    held: readonly string[],
    { credentials, tokens: joinTokens }: Tables,
  ): Promise<void> {
    if (!this.deps.scopes.allows(held, 'members')) await joinTokens.revokeIssuedBy(owner);
    for (const token of await credentials.apiTokens()) {
      if (token.owner !== owner) continue;
      const scopes = commonGrants(this.deps.scopes, token.scopes, held);
      if (scopes.length === 0) await credentials.removeApiToken(token.name);
      else await credentials.setApiTokenScopes(token.id, scopes);
    }
  }

  private async write<T>(
    options: { readonly idempotent: boolean },
    work: (tables: Tables) => Promise<T>,
  ): Promise<T> {
    const result = await this.deps.coreTables.write(work, options);
    await this.deps.sync.announceChange();
    return result;
  }
}

function requireRoom(users: readonly UserRecord[], name: string): void {
  const other = users.find((user) => user.name.toLowerCase() === name.toLowerCase());
  if (other !== undefined) {
    const reason = `The user "${other.name}" already exists; change that user, or choose another name`;
    throw inField('name', new MicroclusterError('CONFLICT', { reason }));
  }
  if (users.length >= MAX_USERS) {
    const reason = `The cluster already has ${MAX_USERS} users; remove some of them`;
    throw new MicroclusterError('CONFLICT', { reason });
  }
}

function describe({ name, scopes, created_at, created_by }: UserRecord): User {
  return { name, scopes, created_at: formatTime(new Date(created_at)), created_by };
}
