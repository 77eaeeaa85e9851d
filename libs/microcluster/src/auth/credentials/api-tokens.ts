/** Creates, lists, revokes and verifies API tokens. The database holds only their hashes. */
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import type { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import type { ApiTokenRecord } from '../../database/tables/credentials-tables.js';
import { inField } from '../../errors/field-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { CredentialRequest } from '../../http/authorization/credentials.js';
import type { ApiToken, ApiTokenRequest, CreatedApiToken } from '../../protocol/credentials.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { AUTHENTICATED, type ScopeCatalog } from '../../protocol/scopes.js';
import { formatTime } from '../../protocol/time.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { CredentialStore } from './credential-store.js';
import type { CredentialSync } from './credential-sync.js';
import { decideScopes, decideTokenExpiry, requireOwnerHas } from './decide-grant.js';
import { hashOf, idOfApiToken, isApiToken, newApiToken, newId } from './formats.js';
import { expiryText } from './session-claims.js';

/** Every member reads all tokens, and keeps them in memory. */
const MAX_TOKENS = 1000;
const LAST_USED_INTERVAL_MS = 3_600_000;
/** The only scope that a token keeps while this member cannot check whether it was revoked. */
const STATUS = 'status';

type Route = Pick<CredentialRequest, 'method' | 'path' | 'scope'>;

export interface ApiTokensDeps {
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly store: Pick<CredentialStore, 'apiTokens'>;
  readonly sync: Pick<CredentialSync, 'refreshToken' | 'announceChange'>;
  readonly scopes: ScopeCatalog;
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly clock: Pick<ClusterClock, 'now' | 'isObsolete'>;
}

export class ApiTokens {
  /** When this member last tried to record a use of each token, so that a failing write is not repeated. */
  private readonly recorded = new Map<string, number>();

  constructor(private readonly deps: ApiTokensDeps) {}

  /**
   * Also deletes the expired tokens that are obsolete, or whose name or place the new one needs.
   *
   * @throws MicroclusterError `CONFLICT` if the name is taken, and `FORBIDDEN` if the token would exceed `issuer`
   */
  async create(issuer: Actor, request: ApiTokenRequest): Promise<CreatedApiToken> {
    const now = this.deps.clock.now().getTime();
    const scopes = decideScopes(this.deps.scopes, issuer, request.scopes);
    const seconds = request.expires_in_seconds ?? undefined;
    const { expiresAt, warning } = decideTokenExpiry(issuer, seconds, now);
    const id = newId();
    const token = newApiToken(id);
    const record: ApiTokenRecord = {
      id,
      name: request.name,
      hash: hashOf(token),
      scopes,
      created_at: now,
      created_by: issuer.name,
      expires_at: expiresAt,
      last_used_at: null,
      owner: issuer.owner?.id,
    };
    await this.deps.coreTables.write(
      async ({ credentials, users }) => {
        const all = await credentials.apiTokens();
        // Stop if an earlier attempt has committed.
        if (all.some((other) => other.id === id)) return;
        await requireOwnerHas(this.deps.scopes, users, issuer, scopes);
        const expired = all.filter((other) => hasExpired(other, now));
        requireRoom(
          all.filter((other) => !hasExpired(other, now)),
          record.name,
        );
        for (const { name, expires_at } of expired) {
          const isInTheWay = name === record.name || all.length >= MAX_TOKENS;
          if (isInTheWay || this.deps.clock.isObsolete(expires_at ?? Infinity))
            await credentials.removeApiToken(name);
        }
        await credentials.addApiToken(record);
      },
      { idempotent: true },
    );
    await this.deps.sync.announceChange();
    return { ...describe(record), token, warning };
  }

  async list(signal: AbortSignal): Promise<ApiToken[]> {
    const { coreTables } = this.deps;
    return (await coreTables.read(({ credentials }) => credentials.apiTokens(), { signal })).map(
      describe,
    );
  }

  /** @throws MicroclusterError `RECORD_NOT_FOUND` */
  async revoke(name: string): Promise<void> {
    const { coreTables, sync } = this.deps;
    if (!(await coreTables.write(({ credentials }) => credentials.removeApiToken(name)))) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `API token ${quoted(name)}` });
    }
    await sync.announceChange();
  }

  /**
   * Verifies a token against the database. Reading the status waits only briefly for it if the token is cached.
   *
   * @throws MicroclusterError `UNAUTHENTICATED` if the token is not valid; `UNAVAILABLE` if the route needs a check
   * that is not possible now
   */
  async authenticate(token: string, route: Route): Promise<Actor> {
    const { store, sync, scopes } = this.deps;
    if (!isApiToken(token)) throw invalid('The API token is incomplete or was changed');
    const hash = hashOf(token);
    const isCached = (): boolean => store.apiTokens.has(hash);
    const fallback = readsStatus(route) && isCached() ? 'read' : undefined;
    if (await sync.refreshToken(idOfApiToken(token), hash, fallback)) {
      const record = this.verify(token);
      this.recordUse(record);
      return actorOf(record);
    }
    if (!isCached()) throw unavailable('this member cannot verify the API token');
    const record = this.verify(token);
    if (!readsStatus(route)) throw unavailable('API tokens can only read the status');
    return { ...actorOf(record), scopes: scopes.allows(record.scopes, STATUS) ? [STATUS] : [] };
  }

  /** Checks a token against the cache. @throws MicroclusterError `UNAUTHENTICATED` */
  verify(token: string): ApiTokenRecord {
    const record = this.deps.store.apiTokens.get(hashOf(token));
    if (record === undefined)
      throw invalid('The API token is unknown, was revoked, or has expired');
    const clock = { self: this.deps.identity.name, now: this.deps.clock.now().getTime() };
    if (hasExpired(record, clock.now)) {
      throw invalid(expiryText(`The API token "${record.name}"`, record.expires_at ?? 0, clock));
    }
    return record;
  }

  private recordUse({ id, last_used_at }: ApiTokenRecord): void {
    const now = this.deps.clock.now().getTime();
    const isRecent = (time: number): boolean => Math.abs(now - time) < LAST_USED_INTERVAL_MS;
    if ([last_used_at ?? -Infinity, this.recorded.get(id) ?? -Infinity].some(isRecent)) return;
    for (const [other, time] of this.recorded) if (!isRecent(time)) this.recorded.delete(other);
    this.recorded.set(id, now);
    inRootContext(() =>
      this.deps.coreTables.write(
        ({ credentials }) => credentials.recordUse(id, now, LAST_USED_INTERVAL_MS),
        {
          idempotent: true,
        },
      ),
    )
      // Ignore a failure, because the time is only informative.
      .catch(() => undefined);
  }
}

/** The framework's routes for any credential show only the status. Those of the application can show anything. */
function readsStatus({ method, path, scope }: Route): boolean {
  if (method !== 'GET') return false;
  return scope === STATUS || (scope === AUTHENTICATED && path.startsWith('/core/'));
}

function hasExpired({ expires_at }: ApiTokenRecord, now: number): boolean {
  return expires_at !== null && now >= expires_at;
}

function requireRoom(valid: readonly ApiTokenRecord[], name: string): void {
  if (valid.some((token) => token.name === name)) {
    const reason = `An API token named "${name}" already exists; revoke it, or choose another name`;
    throw inField('name', new MicroclusterError('CONFLICT', { reason }));
  }
  if (valid.length >= MAX_TOKENS) {
    const reason = `The cluster already has ${MAX_TOKENS} API tokens; revoke some of them`;
    throw new MicroclusterError('CONFLICT', { reason });
  }
}

function actorOf({ id, name, scopes, expires_at, owner }: ApiTokenRecord): Actor {
  const expiry = expires_at !== null && { expiresAt: new Date(expires_at) };
  const ownership = typeof owner === 'string' && { owner: { id: owner, isLogin: false } };
  return { kind: 'api-token', id, name, scopes, ...expiry, ...ownership };
}

function describe(record: ApiTokenRecord): ApiToken {
  const { id, name, scopes, created_at, created_by, expires_at, last_used_at } = record;
  return {
    id,
    name,
    scopes,
    created_at: formatTime(new Date(created_at)),
    created_by,
    expires_at: expires_at === null ? null : formatTime(new Date(expires_at)),
    last_used_at: last_used_at === null ? null : formatTime(new Date(last_used_at)),
  };
}

function invalid(fault: string): MicroclusterError {
  return new MicroclusterError('UNAUTHENTICATED', {
    reason: `${fault}; create a new one with \`microctl api-tokens create\``,
  });
}

function unavailable(consequence: string): MicroclusterError {
  return new MicroclusterError('UNAVAILABLE', {
    reason: `The database is unavailable, so ${consequence}; retry later, or log in with \`microctl console\``,
  });
}
