/** A client for the daemon of one state directory. `microctl` is built on it. */
import path from 'node:path';
import type { Type } from '@nestjs/common';
import type { RequestOptions } from './client/exchange.js';
import { readMemberCredentials } from './client/member-files.js';
import { MicroclusterClient } from './client/microcluster-client.js';
import { untilReady, type WaitOptions } from './client/until-ready.js';
import type { RunDaemonOptions } from './module/process/run-daemon.js';
import type { RestoredBackup, RestoreOptions } from './operations/backup/backup-client.js';
import type { BackupHeader } from './operations/backup/backup-format.js';
import type { BackupSourceOptions } from './operations/backup/backup-source.js';
import { verifyStoredBackup } from './operations/backup/backup-tools.js';
import type { MemberEngine } from './operations/doctor/check-database-processes.js';
import type { CollectOptions } from './operations/doctor/collect.js';
import type { Finding, Fix } from './operations/doctor/finding.js';
import type { RemovalPlan } from './operations/doctor/removal-plan.js';
import type { ImportDatabaseOptions, ImportSqlOptions } from './operations/import/import-client.js';
import type { ImportedDatabase, ImportedSql } from './operations/import/import-protocol.js';
import type { LoadOptions } from './operations/recovery/load.js';
import type { LoadOutcome } from './operations/recovery/load-archive.js';
import type { MemberLogPosition } from './operations/recovery/log-position.js';
import type { DqliteMember } from './operations/recovery/member-records.js';
import type { RecoveryOptions, RecoveryOutcome } from './operations/recovery/recover.js';
import type { SupportArchive } from './operations/support/write-support-archive.js';
import type { DaemonBackupSettings } from './protocol/backup-status.js';
import { durationFromMilliseconds } from './protocol/duration.js';
import { stateDirectoryPath } from './protocol/operator-input/state-path.js';
import type {
  ClusterMember,
  Server,
  SkippedStep,
  SqlBatch,
  TokenRecord,
  WireKeyPair,
} from './protocol/schemas.js';

/** Options that every call accepts. */
export type CallOptions = Pick<RequestOptions, 'signal' | 'timeoutMs'>;

/** Options for bootstrapping or joining a cluster. */
export interface InitialiseOptions extends CallOptions {
  /** Settings that are passed to the hooks. */
  readonly config?: Readonly<Record<string, string>>;
}

/** The result of {@link Microcluster.diagnose}. */
export interface Diagnosis {
  /** The problems found, most severe first. It is empty if the cluster is healthy. */
  readonly findings: readonly Finding[];
  /** How many members were checked. */
  readonly members: number;
  /** The database engine of each member that responded. */
  readonly engines?: readonly MemberEngine[];
}

/** Default timeout of a bootstrap or join, which waits for disks and elections. */
const INITIALIZE_TIMEOUT_MS = 300_000;
/** Default timeout of a removal, which runs hooks and changes roles. */
const REMOVE_TIMEOUT_MS = 300_000;
/** Default timeout of a certificate rotation, which contacts every member. */
const CERTIFICATE_TIMEOUT_MS = 300_000;
/** Default timeout of a shutdown, which transfers leadership and drains requests. */
const SHUTDOWN_TIMEOUT_MS = 120_000;
/** Default lifetime of a join token. */
const TOKEN_LIFETIME_MS = 3 * 60 * 60 * 1_000;

/**
 * Controls the daemon of one state directory. An instance holds no resources: each call opens and closes its own
 * connection to the control socket. Importing it loads neither Nest nor an HTTP client.
 *
 * Every call accepts `timeoutMs` (0 disables the timeout) and `signal`. A failed call rejects with a
 * `MicroclusterClientError` that has the daemon's status and message, or the reason why the daemon was unreachable.
 *
 * @example
 * const app = new Microcluster('/var/lib/itemsd');
 * await app.newCluster('c1', '10.0.0.1:8443');
 * const token = await app.newJoinToken('c2');
 */
export class Microcluster {
  /** Absolute path of the state directory. */
  readonly stateDir: string;

  /**
   * @throws TypeError if `stateDir` is empty
   * @throws InvalidValueError if the path is evidently a mistake, for example because it ends with whitespace
   */
  constructor(stateDir: string) {
    if (stateDir === '') throw new TypeError('Missing state directory');
    this.stateDir = stateDirectoryPath(stateDir);
  }

  /** Path of the control socket. */
  get socketPath(): string {
    return path.join(this.stateDir, 'control.socket');
  }

  /**
   * Loads Nest and runs the daemon in this process. The process exits when a signal or {@link shutdown} stops the
   * daemon.
   *
   * @param application returns the root module, whose `MicroclusterModule` must use this `stateDir`
   */
  async start(
    application: (stateDir: string) => Type | Promise<Type>,
    options?: RunDaemonOptions,
  ): Promise<void> {
    const { runDaemon } = await import('./module/process/run-daemon.js');
    await runDaemon(await application(this.stateDir), options);
  }

  /** Returns the daemon's name, address, version and extensions. `ready` is true if its database is open. */
  status(options?: CallOptions): Promise<Server> {
    return this.#withClient((client) => client.serverInfo(options));
  }

  /**
   * Waits until the daemon has finished starting, even if its process does not exist yet. An uninitialized daemon
   * counts as ready, unless it has formation settings: it is then ready once its cluster has formed.
   *
   * @param options.timeoutMs the timeout of the whole wait. The default, 0, waits forever.
   */
  ready(options: WaitOptions = {}): Promise<void> {
    return untilReady((timeoutMs, signal) => this.#isReady(timeoutMs, signal), options);
  }

  /**
   * Bootstraps a cluster with this daemon as its first member, `name` at `address` (`ip:port` or `host:port`). Default timeout: 5
   * minutes.
   */
  newCluster(name: string, address: string, options: InitialiseOptions = {}): Promise<void> {
    return this.#initialize({ name, address, bootstrap: true, join_token: '' }, options);
  }

  /**
   * Joins the cluster that issued `token`, as the member `name` at `address` (`ip:port` or `host:port`). Default timeout: 5 minutes.
   */
  joinCluster(
    name: string,
    address: string,
    token: string,
    options: InitialiseOptions = {},
  ): Promise<void> {
    return this.#initialize({ name, address, bootstrap: false, join_token: token }, options);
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
    return this.#withClient((client) => client.issueToken(request, call));
  }

  /** Lists the join tokens that are still valid. */
  listJoinTokens(options?: CallOptions): Promise<TokenRecord[]> {
    return this.#withClient((client) => client.listTokens(options));
  }

  /**
   * Revokes the join token for `name`.
   *
   * @throws MicroclusterClientError 404 if there is no such token
   */
  revokeJoinToken(name: string, options?: CallOptions): Promise<void> {
    return this.#withClient((client) => client.revokeToken(name, options));
  }

  /** Lists all members with their role and status. */
  getClusterMembers(options?: CallOptions): Promise<ClusterMember[]> {
    return this.#withClient((client) => client.clusterMembers(options));
  }

  /**
   * Removes a member. Default timeout: 5 minutes.
   *
   * @param options.address the `ip:port` of a member that exists only in the Raft configuration
   * @param options.force continues if a step fails, for example because the member is unreachable
   * @returns the skipped steps with their reasons; usually empty without `force`
   */
  removeClusterMember(
    name: string,
    options: CallOptions & { readonly address?: string; readonly force?: boolean } = {},
  ): Promise<readonly SkippedStep[]> {
    return this.#withClient((client) =>
      client.removeMember(name, { timeoutMs: REMOVE_TIMEOUT_MS, ...options }),
    );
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
    return this.#withClient((client) => client.sqlBatch(query, options));
  }

  /**
   * Rotates this member's certificate without failing any request. Default timeout: 5 minutes.
   *
   * @param pair the new key pair in PEM format. If it is omitted, the daemon generates one that is valid for ten years.
   */
  replaceOwnCertificate(pair?: WireKeyPair, options?: CallOptions): Promise<void> {
    return this.#withClient((client) =>
      client.replaceOwnCertificate(pair, { timeoutMs: CERTIFICATE_TIMEOUT_MS, ...options }),
    );
  }

  /**
   * Stops the daemon. Resolves once it has transferred its roles and closed its database. Default timeout: 2 minutes.
   */
  shutdown(options?: CallOptions): Promise<void> {
    return this.#withClient((client) =>
      client.shutdown({ timeoutMs: SHUTDOWN_TIMEOUT_MS, ...options }),
    );
  }

  /**
   * Compares the state of all members and reports problems, as `microctl doctor` does. It queries the members
   * concurrently, and checks what it can even if the daemon or the database is down.
   *
   * @param options.questionMs the timeout of each request, in milliseconds. Default 5,000.
   */
  async diagnose(options?: CollectOptions): Promise<Diagnosis> {
    const { collectFacts } = await import('./operations/doctor/collect.js');
    const { diagnose } = await import('./operations/doctor/diagnose.js');
    const { enginesOf } = await import('./operations/doctor/check-database-processes.js');
    const facts = await collectFacts(this, options);
    return { findings: diagnose(facts), members: facts.members.length, engines: enginesOf(facts) };
  }

  /**
   * Atomically writes a `tar.gz` archive to `file`, with mode 0600, as `microctl support` does. It has the diagnosis,
   * and the events, metrics and versions of all members, but no secrets and no application data. Like {@link diagnose},
   * it collects what it can even if the daemon or the database is down.
   */
  async writeSupportArchive(file: string, options: CollectOptions = {}): Promise<SupportArchive> {
    const { writeSupportArchive } = await import('./operations/support/write-support-archive.js');
    return writeSupportArchive(this, path.resolve(file), options);
  }

  /**
   * Applies the fix of a finding.
   *
   * @throws Error with the reason if the fix cannot be applied
   */
  async repair(fix: Fix, options?: CallOptions): Promise<void> {
    const { applyFix } = await import('./operations/doctor/apply-fix.js');
    await applyFix(this, fix, options);
  }

  /**
   * Predicts the effect of {@link removeClusterMember} on the quorum and the roles. It changes nothing.
   *
   * @throws Error if no member can read the member table, or if there is no member `name`
   */
  async planRemoval(name: string, options?: CollectOptions): Promise<RemovalPlan> {
    const { collectFacts } = await import('./operations/doctor/collect.js');
    const { planRemovalFromFacts } = await import('./operations/doctor/removal-facts.js');
    return planRemovalFromFacts(await collectFacts(this, options), name);
  }

  /**
   * Reads the list of members from the files in the state directory. It works without a daemon.
   *
   * @throws MicroclusterError if the directory holds no member or a file is unreadable. The error names the file.
   */
  async getDqliteClusterMembers(): Promise<DqliteMember[]> {
    const { readOfflineMembers } = await import('./operations/recovery/offline-members.js');
    return readOfflineMembers(this.stateDir);
  }

  /**
   * Reads the end of this member's Raft log from its files; works without a daemon. Recover from the member with the
   * highest term and, among those, the highest index.
   *
   * @returns `undefined` if the state directory holds no member, or a member with the `sqlite` engine
   */
  async getLogPosition(): Promise<MemberLogPosition | undefined> {
    const { readLogPosition } = await import('./operations/recovery/log-position.js');
    return readLogPosition(this.stateDir);
  }

  /**
   * Recovers the cluster from this member's data after a quorum loss. All daemons of the cluster must be stopped. If
   * the call is interrupted, the next call or the next start of the daemon completes it.
   *
   * @param members the list from {@link getDqliteClusterMembers}, with changed addresses or roles
   * @returns the paths of the backup and of the archive. Copy the archive to the other members before you start them.
   * @throws MicroclusterError with the reason if recovery is not possible; nothing has changed then
   */
  async recoverFromQuorumLoss(
    members: readonly DqliteMember[],
    options?: RecoveryOptions,
  ): Promise<RecoveryOutcome> {
    const { recoverFromQuorumLoss } = await import('./operations/recovery/recover.js');
    return recoverFromQuorumLoss(this.stateDir, members, options);
  }

  /**
   * Loads the recovery archive in the state directory now, instead of at the next start. The daemon must be stopped.
   *
   * @throws MicroclusterError `RECOVERY_ARCHIVE_STALE` or `RECOVERY_ARCHIVE_DIVERGED` if this member has data that the
   *   archive lacks, unless `discardNewerData` is set; nothing has changed then
   */
  async loadRecoveryArchive(options?: LoadOptions): Promise<LoadOutcome> {
    const { loadRecoveryArchive } = await import('./operations/recovery/load-archive.js');
    return loadRecoveryArchive(this.stateDir, options);
  }

  /**
   * Atomically writes a backup of the database to `file`, with mode 0600. If the daemon is running, it takes the backup
   * while writes continue. Otherwise, the backup is read from the state directory. No timeout by default.
   *
   * @returns the backup's header
   */
  backUp(file: string, options: CallOptions = {}): Promise<BackupHeader> {
    const target = path.resolve(file);
    return this.#withClient(async (client) => {
      const { backUpTo } = await import('./operations/backup/backup-client.js');
      return backUpTo(this.stateDir, client, target, { timeoutMs: 0, ...options });
    });
  }

  /**
   * Verifies a backup by reading all of it.
   *
   * @param source a path or an `s3://` URL
   * @throws MicroclusterError if it is not a backup or is corrupt
   */
  async checkBackup(source: string, options: BackupSourceOptions = {}): Promise<BackupHeader> {
    return (await verifyStoredBackup(source, options)).header;
  }

  /**
   * Replaces the application's tables with the tables of a backup, for the whole cluster and in one transaction. The
   * cluster keeps its members and join tokens. No timeout by default.
   *
   * @param source a path or an `s3://` URL. This process downloads and decrypts it, so the daemon never sees the key.
   * @throws MicroclusterClientError with the daemon's reason; nothing has changed then
   */
  restore(source: string, options: RestoreOptions = {}): Promise<RestoredBackup> {
    return this.#withClient(async (client) => {
      const { restoreFrom } = await import('./operations/backup/backup-client.js');
      return restoreFrom(client, source, options);
    });
  }

  /** Returns where the daemon stores its scheduled backups. The result contains no credentials. */
  backupSettings(options: CallOptions = {}): Promise<DaemonBackupSettings> {
    return this.#withClient(async (client) => {
      const { readBackupSettings } = await import('./operations/backup/backup-client.js');
      return readBackupSettings(client, options);
    });
  }

  /**
   * Copies the tables of a SQLite database file into the cluster, in one transaction. No timeout by default.
   *
   * @throws MicroclusterClientError with the daemon's reason; 404 if the daemon does not support imports
   */
  importDatabase(file: string, options: ImportDatabaseOptions = {}): Promise<ImportedDatabase> {
    return this.#withClient(async (client) => {
      const { sendDatabase } = await import('./operations/import/import-client.js');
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
    return this.#withClient(async (client) => {
      const { sendSql } = await import('./operations/import/import-client.js');
      return sendSql(client, script, options);
    });
  }

  /** Creates a client for the daemon's control socket. Close it after use. */
  localClient(options: { readonly timeoutMs?: number } = {}): MicroclusterClient {
    return new MicroclusterClient({ ...options, socketPath: this.socketPath });
  }

  /**
   * Creates a client for the member at `address` (`ip:port` or `host:port`), with this member's identity. Close it after use. The
   * process needs permission to read this member's private key.
   *
   * @param options.trusted the PEM certificate that the other member must present. Default: the cluster certificate.
   * @throws MicroclusterClientError if the key pair or the cluster certificate cannot be read
   */
  async remoteClient(
    address: string,
    options: { readonly timeoutMs?: number; readonly trusted?: string } = {},
  ): Promise<MicroclusterClient> {
    return new MicroclusterClient({
      address,
      ...(await readMemberCredentials(this.stateDir)),
      ...options,
    });
  }

  #initialize(
    member: {
      readonly name: string;
      readonly address: string;
      readonly bootstrap: boolean;
      readonly join_token: string;
    },
    { config = {}, ...call }: InitialiseOptions,
  ): Promise<void> {
    const control = { ...member, config: { ...config } };
    return this.#withClient((client) =>
      client.control(control, { timeoutMs: INITIALIZE_TIMEOUT_MS, ...call }),
    );
  }

  async #isReady(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    await this.#withClient((client) =>
      client.ready({ timeoutMs, ...(signal === undefined ? {} : { signal }) }),
    );
  }

  async #withClient<T>(call: (client: MicroclusterClient) => Promise<T>): Promise<T> {
    const client = this.localClient();
    try {
      return await call(client);
    } finally {
      await client.close();
    }
  }
}
