/** The calls that work the same over the control socket and over a management server. */
import path from 'node:path';
import type { HttpMethod, RequestOptions } from './client/exchange.js';
import type { BodyOptions, MicroclusterClient } from './client/microcluster-client.js';
import { timeoutQuery } from './client/timeout-query.js';
import { untilReady, type WaitOptions } from './client/until-ready.js';
import type { RestoredBackup, RestoreOptions } from './operations/backup/backup-client.js';
import type { BackupHeader } from './operations/backup/backup-format.js';
import type { BackupSourceOptions } from './operations/backup/backup-source.js';
import { verifySource } from './operations/backup/backup-tools.js';
import type { MemberEngine } from './operations/doctor/check-database-processes.js';
import type { CollectOptions } from './operations/doctor/collect.js';
import type { Finding, Fix } from './operations/doctor/finding.js';
import type { RemovalPlan } from './operations/doctor/removal-plan.js';
import type { ImportDatabaseOptions, ImportSqlOptions } from './operations/import/import-client.js';
import type { ImportedDatabase, ImportedSql } from './operations/import/import-protocol.js';
import type { DaemonBackupSettings } from './protocol/backup-status.js';
import type { AuditPage } from './protocol/audit.js';
import type {
  ApiToken,
  CreatedApiToken,
  LoginLink,
  Session,
  SessionRevocation,
} from './protocol/credentials.js';
import { durationFromMilliseconds } from './protocol/duration.js';
import type { Overview, OverviewReleases } from './protocol/overview.js';
import type {
  ClusterMember,
  CompactionReply,
  Server,
  SkippedStep,
  SqlBatch,
  TokenRecord,
  VerificationReply,
  WireKeyPair,
} from './protocol/schemas.js';

/** Options that every call accepts. */
export type CallOptions = Pick<RequestOptions, 'signal' | 'timeoutMs'>;

/** The result of {@link MicroclusterControl.diagnose}. */
export interface Diagnosis<TFix = Fix> {
  /** The problems found, most severe first. It is empty if the cluster is healthy. */
  readonly findings: readonly Finding<TFix>[];
  /** How many members were checked. */
  readonly members: number;
  /** The database engine of each member that responded. */
  readonly engines?: readonly MemberEngine[];
  /** The members' releases, the pending migrations and the rollback limit; `null` if they are unknown. */
  readonly releases?: OverviewReleases | null;
}

/** Default timeout of a removal, which runs hooks and changes roles. */
const REMOVE_TIMEOUT_MS = 300_000;
/** Default timeout of a certificate rotation, which contacts every member. */
const CERTIFICATE_TIMEOUT_MS = 300_000;
/** Default timeout of a shutdown, which transfers leadership and drains requests. */
const SHUTDOWN_TIMEOUT_MS = 120_000;
/** Default lifetime of a join token. */
const TOKEN_LIFETIME_MS = 3 * 60 * 60 * 1_000;

const loadBackupClient = () => import('./operations/backup/backup-client.js');
const loadImportClient = () => import('./operations/import/import-client.js');

/**
 * What `Microcluster` and `RemoteMicrocluster` have in common. Accept this type in code that works with either.
 *
 * @typeParam TFix how a finding of {@link diagnose} describes its automatic repair
 */
export abstract class MicroclusterControl<TFix = unknown> {
  /** Returns the daemon's name, address, version and extensions. `ready` is true if its database is open. */
  status(options?: CallOptions): Promise<Server> {
    return this.withClient((client) => client.serverInfo(options));
  }

  /**
   * Waits until the daemon has finished starting, even if its process does not exist yet. An uninitialized daemon
   * counts as ready, unless it has formation settings: it is then ready once its cluster has formed.
   *
   * @param options.timeoutMs the timeout of the whole wait. The default, 0, waits forever.
   */
  ready(options: WaitOptions = {}): Promise<void> {
    return untilReady(
      (timeoutMs, signal) =>
        this.withClient((client) => client.ready({ timeoutMs, ...(signal && { signal }) })),
      options,
    );
  }

  /**
   * Issues a single-use token with which the member `name` can join.
   *
   * @param options.anyName lets the joining member choose its name, so that `name` is only a label. This does not work
   * while a Go member is the leader. Default `false`.
   * @param options.expireAfterMs the token's lifetime. With 0, it never expires. Default: 3 hours.
   */
  newJoinToken(
    name: string,
    options: CallOptions & { readonly expireAfterMs?: number; readonly anyName?: boolean } = {},
  ): Promise<string> {
    const { expireAfterMs = TOKEN_LIFETIME_MS, anyName, ...call } = options;
    const expire_after = durationFromMilliseconds(expireAfterMs);
    const request = { name, expire_after, ...(anyName === true && { any_name: true }) };
    return this.withClient((client) => client.issueToken(request, call));
  }

  /** Lists the join tokens that are still valid. */
  listJoinTokens(options?: CallOptions): Promise<TokenRecord[]> {
    return this.withClient((client) => client.listTokens(options));
  }

  /**
   * Revokes the join token for `name`.
   *
   * @throws MicroclusterClientError 404 if there is no such token
   */
  revokeJoinToken(name: string, options?: CallOptions): Promise<void> {
    return this.withClient((client) => client.revokeToken(name, options));
  }

  /** Lists all members with their role and status. */
  getClusterMembers(options?: CallOptions): Promise<ClusterMember[]> {
    return this.withClient((client) => client.clusterMembers(options));
  }

  /**
   * Removes a member. Default timeout: 5 minutes. A timeout or an abort during the member's `preRemove` hook cancels the
   * removal.
   *
   * @param options.address the `ip:port` of a member that exists only in the Raft configuration
   * @param options.force continues if a step fails, for example because the member is unreachable. `preRemove` then gets
   * only `timeouts.request`, unless you pass `timeoutMs`.
   * @returns the skipped steps with their reasons; usually empty without `force`
   */
  removeClusterMember(
    name: string,
    options: CallOptions & { readonly address?: string; readonly force?: boolean } = {},
  ): Promise<readonly SkippedStep[]> {
    const query = timeoutQuery(options.timeoutMs);
    return this.withClient((client) =>
      client.removeMember(name, { timeoutMs: REMOVE_TIMEOUT_MS, ...options, query }),
    );
  }

  /**
   * Transfers leadership to the voter `name`, or to any voter that is online. Writes wait during the transfer.
   *
   * @returns the name of the new leader
   * @throws MicroclusterClientError 404 if there is no such member, and 409 if it cannot take over
   */
  transferLeadership(name?: string, options?: CallOptions): Promise<string> {
    return this.withClient((client) => client.transferLeadership(name, options));
  }

  /**
   * Releases the memory and disk space of deleted data on all members. Writes wait while the remaining data is copied.
   *
   * @throws MicroclusterClientError 409 if a member's engine cannot do that, and 507 if a member lacks the room
   */
  compactDatabase(options?: CallOptions): Promise<CompactionReply> {
    return this.withClient((client) => client.compactDatabase(options));
  }

  /**
   * Checks each member's files, and compares the copies of the database. A damaged member then repairs itself.
   *
   * @throws MicroclusterClientError 409 on the embedded engine
   */
  verifyDatabase(options?: CallOptions): Promise<VerificationReply> {
    return this.withClient((client) => client.verifyDatabase(options));
  }

  /**
   * Runs SQL statements on the cluster's database.
   *
   * @param options.transaction runs all statements in one transaction. By default, each one commits separately.
   */
  sql(
    query: string,
    options?: CallOptions & { readonly transaction?: boolean },
  ): Promise<SqlBatch> {
    return this.withClient((client) => client.sqlBatch(query, options));
  }

  /**
   * Rotates this member's certificate without failing any request. Default timeout: 5 minutes.
   *
   * @param pair the new key pair in PEM format. If it is omitted, the daemon generates one that does not expire.
   */
  replaceOwnCertificate(pair?: WireKeyPair, options?: CallOptions): Promise<void> {
    return this.withClient((client) =>
      client.replaceOwnCertificate(pair, { timeoutMs: CERTIFICATE_TIMEOUT_MS, ...options }),
    );
  }

  /**
   * Opens or moves one of this member's servers, and leaves the others as they are. The change persists.
   *
   * @param options.address the `ip:port` to listen on. Default: the address that the application declares.
   * @throws MicroclusterClientError 404 from a Go member, which changes nothing
   */
  openServer(name: string, options?: CallOptions & { readonly address?: string }): Promise<void> {
    return this.withClient((client) => client.openServer(name, options));
  }

  /** Closes one of this member's servers until {@link openServer}, and leaves the others as they are. */
  closeServer(name: string, options?: CallOptions): Promise<void> {
    return this.withClient((client) => client.closeServer(name, options));
  }

  /**
   * Stops the daemon. Resolves once it has transferred its roles and closed its database. Default timeout: 2 minutes.
   */
  shutdown(options?: CallOptions): Promise<void> {
    return this.withClient((client) =>
      client.shutdown({ timeoutMs: SHUTDOWN_TIMEOUT_MS, ...options }),
    );
  }

  /**
   * Atomically writes a backup of the database to `file`, with mode 0600. If the daemon is running, it takes the backup
   * while writes continue. Otherwise, `Microcluster` reads it from the state directory. No timeout by default.
   *
   * @returns the backup's header
   */
  backUp(file: string, options: CallOptions = {}): Promise<BackupHeader> {
    const target = path.resolve(file);
    return this.withClient(async (client) => {
      const { backUpTo } = await loadBackupClient();
      return backUpTo(this.offlineDirectory(), client, target, { timeoutMs: 0, ...options });
    });
  }

  /**
   * Verifies a backup by reading all of it.
   *
   * @param source as for {@link restore}
   * @throws MicroclusterError if it is not a backup or is corrupt
   */
  async checkBackup(source: string, options: BackupSourceOptions = {}): Promise<BackupHeader> {
    return (await this.withClient((daemon) => verifySource(source, { ...options, daemon }))).header;
  }

  /**
   * Replaces the application's tables with the tables of a backup, for the whole cluster and in one transaction. The
   * cluster keeps its members and join tokens. No timeout by default.
   *
   * @param source a path, an `s3://` URL or `member://MEMBER/FILE`. Without credentials for S3, a backup in the
   * daemon's destination is downloaded through the daemon. This process decrypts it, so the daemon never sees the key.
   * @throws MicroclusterClientError with the daemon's reason; nothing has changed then
   */
  restore(source: string, options: RestoreOptions = {}): Promise<RestoredBackup> {
    return this.withClient(async (client) => {
      const { restoreFrom } = await loadBackupClient();
      return restoreFrom(client, source, options);
    });
  }

  /** Returns where the daemon stores its scheduled backups. The result contains no credentials. */
  backupSettings(options: CallOptions = {}): Promise<DaemonBackupSettings> {
    return this.withClient(async (client) => {
      const { readBackupSettings } = await loadBackupClient();
      return readBackupSettings(client, options);
    });
  }

  /**
   * Copies the tables of a SQLite database file into the cluster, in one transaction. No timeout by default.
   *
   * @throws MicroclusterClientError with the daemon's reason; 404 if the daemon does not support imports
   */
  importDatabase(file: string, options: ImportDatabaseOptions = {}): Promise<ImportedDatabase> {
    return this.withClient(async (client) => {
      const { sendDatabase } = await loadImportClient();
      return sendDatabase(client, file, options);
    });
  }

  /**
   * Runs a SQL script of any size, and discards its results. No timeout by default.
   *
   * @throws MicroclusterClientError as {@link importDatabase} does; after a 404, `script` has not been read
   */
  importSql(
    script: AsyncIterable<Uint8Array>,
    options: ImportSqlOptions = {},
  ): Promise<ImportedSql> {
    return this.withClient(async (client) => {
      const { sendSql } = await loadImportClient();
      return sendSql(client, script, options);
    });
  }

  /** Returns the members, the quorum and the problems, as the console shows them. It works without a quorum. */
  overview(options?: CallOptions): Promise<Overview> {
    return this.call('GET', '/core/1.0/overview', options);
  }

  /**
   * Issues a single-use link that logs `name` in to the console. It works without a quorum.
   *
   * @param scopes scopes and presets, such as `['viewer']`
   */
  newLoginLink(name: string, scopes: readonly string[], options?: CallOptions): Promise<LoginLink> {
    return this.call('POST', '/core/control/login-links', { ...options, body: { name, scopes } });
  }

  /**
   * Creates an API token. Only this result contains its secret.
   *
   * @param options.expireAfterMs the token's lifetime. Default: unlimited, or that of the caller's own token.
   */
  newApiToken(
    name: string,
    scopes: readonly string[],
    options: CallOptions & { readonly expireAfterMs?: number } = {},
  ): Promise<CreatedApiToken> {
    const { expireAfterMs, ...call } = options;
    const lifetime = expireAfterMs !== undefined && {
      expires_in_seconds: Math.ceil(expireAfterMs / 1_000),
    };
    return this.call('POST', '/core/1.0/api-tokens', {
      ...call,
      body: { name, scopes, ...lifetime },
    });
  }

  listApiTokens(options?: CallOptions): Promise<ApiToken[]> {
    return this.call('GET', '/core/1.0/api-tokens', options);
  }

  /** @throws MicroclusterClientError 404 if there is no such token */
  async revokeApiToken(name: string, options?: CallOptions): Promise<void> {
    await this.call('DELETE', `/core/1.0/api-tokens/${encodeURIComponent(name)}`, options);
  }

  /** Lists the console's sessions. */
  listSessions(options?: CallOptions): Promise<Session[]> {
    return this.call('GET', '/core/1.0/sessions', options);
  }

  revokeSession(id: string, options?: CallOptions): Promise<SessionRevocation> {
    return this.call('DELETE', `/core/1.0/sessions/${encodeURIComponent(id)}`, options);
  }

  /**
   * Returns a page of the audit log, newest entry first.
   *
   * @param options.before the `next` of the previous page
   */
  auditLog(
    options: CallOptions & {
      readonly limit?: number;
      readonly before?: string;
      readonly actor?: string;
    } = {},
  ): Promise<AuditPage> {
    const { limit, before, actor, ...call } = options;
    const query = {
      ...(limit !== undefined && { limit: String(limit) }),
      ...(before !== undefined && { before }),
      ...(actor !== undefined && { actor }),
    };
    return this.call('GET', '/core/1.0/audit', { ...call, query });
  }

  /** Compares the state of all members and reports problems, as `microctl doctor` does. */
  abstract diagnose(options?: CollectOptions): Promise<Diagnosis<TFix>>;

  /** Applies the fix of a finding from this instance's {@link diagnose}. */
  abstract repair(fix: TFix, options?: CallOptions): Promise<void>;

  /** Predicts the effect of {@link removeClusterMember} on the quorum and the roles. It changes nothing. */
  abstract planRemoval(name: string, options?: CollectOptions): Promise<RemovalPlan>;

  /** Calls `call` with a client for the daemon, and closes the client afterwards. */
  async withClient<T>(call: (client: MicroclusterClient) => Promise<T>): Promise<T> {
    const client = this.createClient();
    try {
      return await call(client);
    } finally {
      await client.close();
    }
  }

  /** Calls an endpoint that only Nest members have. Its response is plain JSON of a type that the daemon shares. */
  protected async call<T>(method: HttpMethod, path: string, options?: BodyOptions): Promise<T> {
    return (await this.withClient((client) => client.request(method, path, options))) as T;
  }

  protected abstract createClient(): MicroclusterClient;

  /** The state directory from which {@link backUp} reads if the daemon is not running. */
  protected offlineDirectory(): string | undefined {
    return undefined;
  }
}
