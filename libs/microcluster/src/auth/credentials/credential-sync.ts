/** Keeps the store and the database in step: API tokens and users flow from the database, and revocations in both directions. */
import { isDeepStrictEqual } from 'node:util';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { BeforeApplicationShutdown, OnModuleInit } from '@nestjs/common';
import type { DaemonState } from '../../cluster/member/daemon-state.js';
import type { CoreTables, Tables } from '../../cluster/records/core-tables.js';
import type { ApiTokenRecord, Revocation } from '../../database/tables/credentials-tables.js';
import type { UserRights } from '../../database/tables/users-table.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { SharedLookup } from '../../async/shared-lookup.js';
import type { CredentialPeers } from './credential-peers.js';
import type { CredentialStore } from './credential-store.js';
import type { SessionGrant } from './session-claims.js';

/** The longest time for which a connected member misses a change if its notification is lost, in milliseconds. */
const INTERVAL_MS = 5_000;
/** The timeout of a read or a write, in milliseconds. It covers an election. */
const DATABASE_TIMEOUT_MS = 5_000;
/**
 * How long a request waits for the database before it falls back to the store, in milliseconds. It waits even after a
 * failed read, because the quorum may have returned.
 */
const WAIT_MS = { change: DATABASE_TIMEOUT_MS, read: 1_000, afterFailure: 250 };

/** The kind of a request that must also work without a quorum. It limits the wait for the database. */
type Fallback = 'change' | 'read';

interface Contents {
  readonly revocations: Revocation[];
  readonly apiTokens: ApiTokenRecord[];
  readonly users: UserRights[];
}

export interface CredentialSyncDeps {
  readonly store: CredentialStore;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly peers: Pick<CredentialPeers, 'notify' | 'spread'>;
  readonly lifecycle: Pick<DaemonState, 'onTransition'>;
  /** Whether this member accepts credentials. If not, nothing runs in the background. */
  readonly isEnabled: boolean;
  /** Whether the built-in users are on. If not, the store has none, and so rejects their sessions. */
  readonly hasUsers?: boolean;
}

export class CredentialSync implements OnModuleInit, BeforeApplicationShutdown {
  private readonly closing = new AbortController();
  private readonly reads = new SerialQueue();
  private readonly loop = new BackgroundLoop({ round: () => this.reconcile() });
  private readonly tokens = this.lookup(({ credentials }, ids) => credentials.apiTokensById(ids));
  private readonly users = this.lookup(async ({ users }, ids) =>
    this.deps.hasUsers === true ? users.byId(ids) : [],
  );
  private readonly revocations = this.lookup(({ credentials }, ids) =>
    credentials.revocationsById(ids),
  );
  private queuedRead: Promise<boolean> | undefined;
  /** What the last successful read found in the database. */
  private replicated: Contents = { revocations: [], apiTokens: [], users: [] };
  private wasRead = false;

  constructor(private readonly deps: CredentialSyncDeps) {
    deps.lifecycle.onTransition(({ name }) => {
      if (name === 'ready' && deps.isEnabled && !this.loop.isRunning) this.loop.wake();
      if (name === 'stopping') void this.stop();
    });
  }

  /** Whether the last read of the database succeeded. */
  get isCurrent(): boolean {
    return this.wasRead;
  }

  /** Nest's later hooks do not run while a restarted member waits for a quorum, and revocations must spread then too. */
  onModuleInit(): void {
    if (this.deps.isEnabled) this.loop.schedule({ intervalMs: INTERVAL_MS });
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.stop();
    await this.deps.store.flushed();
  }

  /**
   * Copies the tables to the store with a linearizable read that begins after this call. Concurrent calls share one read.
   *
   * @returns whether the database was available
   */
  refresh(): Promise<boolean> {
    this.queuedRead ??= this.reads.run(async () => {
      // `run` never calls this synchronously, so the assignment above has happened.
      this.queuedRead = undefined;
      this.wasRead = await this.read();
      return this.wasRead;
    });
    return this.queuedRead;
  }

  /** Like {@link refresh} for one API token. If the store already agrees with its row, that is one keyed query. */
  refreshToken(id: string, hash: string, fallback?: Fallback): Promise<boolean> {
    const stored = this.tokens.get(id).then((row) => (row?.hash === hash ? row : undefined));
    return this.refreshUnless(
      stored,
      (row) => rightsOfToken(row) === rightsOfToken(this.deps.store.apiTokens.get(hash)),
      fallback,
    );
  }

  /** Like {@link refreshToken} for a session's revocation and its user. */
  refreshSession(
    { id, owner }: Pick<SessionGrant, 'id' | 'owner'>,
    fallback?: Fallback,
  ): Promise<boolean> {
    const { store } = this.deps;
    // Store a revocation at once. Unlike a user's row, it cannot be outdated.
    const revoked = this.revocations.get(id).then((it) => it && store.update([it]));
    return this.refreshUnless(
      Promise.all([owner && this.users.get(owner.id), revoked]),
      ([user]) => rightsOfUser(user) === rightsOfUser(owner && store.users.get(owner.id)),
      fallback,
    );
  }

  /**
   * Revokes a session on this member, on the members that respond, and in the database if it has a quorum.
   *
   * @returns whether the database has the revocation
   */
  async revoke(revocation: Revocation): Promise<boolean> {
    await this.deps.store.update([revocation]);
    const [isReplicated] = await Promise.all([
      this.write([revocation]),
      this.deps.peers.notify([revocation], this.closing.signal),
    ]);
    return isReplicated;
  }

  /** Makes this member and the members that respond read the API tokens and the users again. */
  async announceChange(): Promise<void> {
    await Promise.all([this.refresh(), this.deps.peers.notify([], this.closing.signal)]);
  }

  /** Handles a peer's notification. A revocation that does not reach the database is stored by a later round. */
  async receive(revocations: readonly Revocation[]): Promise<void> {
    if (!this.deps.isEnabled) return;
    await (revocations.length > 0 ? this.deps.store.update(revocations) : this.refresh());
  }

  /** One round. It writes only if the database lacks a revocation or has an obsolete one. Never rejects. */
  async reconcile(): Promise<void> {
    // Compare first with a read that is not confirmed, so that an idle member sends no request to the other voters.
    const isAvailable = await this.refreshUnless(this.readContents('leader'), (contents) =>
      isDeepStrictEqual(contents, this.replicated),
    );
    // Drop obsolete records, and retry a failed write of the file.
    await this.deps.store.update([]);
    const now = currentDate().getTime();
    const live = [...this.deps.store.revocations.values()].filter((it) => it.expires_at > now);
    if (!isAvailable) {
      // Send even those that the database has, because a peer that was offline cannot read them.
      if (live.length > 0) await this.deps.peers.spread(live, this.closing.signal);
      return;
    }
    const stored = new Set(this.replicated.revocations.map(({ id }) => id));
    const missing = live.filter(({ id }) => !stored.has(id));
    if (missing.length > 0 || this.obsoleteIds().length > 0) await this.write(missing);
  }

  /** Concurrent requests share a query, so that a flood of invalid tokens costs the leader one query at a time. */
  private lookup<Row extends { readonly id: string }>(
    read: (tables: Tables, ids: readonly string[]) => Promise<Row[]>,
  ): SharedLookup<Row> {
    const options = { signal: this.closing.signal, deadlineMs: DATABASE_TIMEOUT_MS, direct: true };
    return new SharedLookup((ids) =>
      this.deps.coreTables.read((tables) => read(tables, ids), options),
    );
  }

  /** Only {@link read} changes the store's tokens and users, so that a slow query cannot overwrite the result of a later one. */
  private async refreshUnless<Row>(
    row: Promise<Row>,
    isCached: (row: Row) => boolean,
    fallback?: Fallback,
  ): Promise<boolean> {
    const refreshed = row.then(
      (stored) => (this.wasRead && isCached(stored)) || this.refresh(),
      () => (this.wasRead = false),
    );
    const waitMs = fallback
      ? WAIT_MS[this.isCurrent ? fallback : 'afterFailure']
      : DATABASE_TIMEOUT_MS;
    // A row that arrives in time and differs from the store is worth the longer wait for the refresh.
    const isInTime = await new Promise<boolean>((resolve) => {
      const timer = setTimeout(() => resolve(false), waitMs);
      const arrived = (): void => {
        clearTimeout(timer);
        resolve(true);
      };
      row.then(arrived, arrived);
    });
    return isInTime && refreshed;
  }

  private stop(): Promise<void> {
    this.closing.abort(new Error('The daemon is stopping'));
    return this.loop.stop();
  }

  private async read(): Promise<boolean> {
    // Ignore the error. The health checks and the doctor report why the database is unavailable.
    const tables = await this.readContents('linearizable').catch(() => undefined);
    if (tables === undefined) return false;
    this.replicated = tables;
    await this.deps.store.update(tables.revocations, tables.apiTokens, tables.users);
    return true;
  }

  private readContents(consistency: 'leader' | 'linearizable'): Promise<Contents> {
    return this.deps.coreTables.read(
      async ({ credentials, users }) => ({
        revocations: await credentials.revocations(),
        apiTokens: await credentials.apiTokens(),
        users: this.deps.hasUsers === true ? await users.all() : [],
      }),
      { signal: this.deadline(), consistency },
    );
  }

  private write(revocations: readonly Revocation[]): Promise<boolean> {
    const obsolete = this.obsoleteIds();
    return this.deps.coreTables
      .write(({ credentials }) => credentials.updateRevocations(revocations, obsolete), {
        idempotent: true,
        signal: this.deadline(),
      })
      .then(
        () => true,
        () => false,
      );
  }

  private obsoleteIds(): string[] {
    const { store } = this.deps;
    return this.replicated.revocations.filter((it) => store.isObsolete(it)).map(({ id }) => id);
  }

  private deadline(): AbortSignal {
    return anySignal(this.closing.signal, timeLimit(DATABASE_TIMEOUT_MS));
  }
}

function rightsOfToken(token: ApiTokenRecord | undefined): string | undefined {
  return token && JSON.stringify([token.name, token.scopes, token.expires_at, token.owner]);
}

function rightsOfUser(user: UserRights | undefined): string | undefined {
  return user && JSON.stringify([user.scopes, user.password_id, user.changed_in_session]);
}
