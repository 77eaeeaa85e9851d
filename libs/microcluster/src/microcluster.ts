/** A client for the daemon of one state directory. `microctl` is built on it. */
import path from 'node:path';
import type { Type } from '@nestjs/common';
import { readMemberCredentials } from './client/member-files.js';
import { MicroclusterClient } from './client/microcluster-client.js';
import { timeoutQuery } from './client/timeout-query.js';
import { isClientError } from './errors/client-error.js';
import { MicroclusterControl, type CallOptions, type Diagnosis } from './microcluster-control.js';
import type { RunDaemonOptions } from './module/process/run-daemon.js';
import type { CollectOptions } from './operations/doctor/collect.js';
import type { Fix } from './operations/doctor/finding.js';
import type { RemovalPlan } from './operations/doctor/removal-plan.js';
import type { LoadOptions } from './operations/recovery/load.js';
import type { LoadOutcome } from './operations/recovery/load-archive.js';
import type { MemberLogPosition } from './operations/recovery/log-position.js';
import type { DqliteMember } from './operations/recovery/member-records.js';
import type { RecoveryOptions, RecoveryOutcome } from './operations/recovery/recover.js';
import type { SupportArchive } from './operations/support/write-support-archive.js';
import { stateDirectoryPath } from './protocol/operator-input/state-path.js';
import type { Control } from './protocol/schemas.js';

/** Options for bootstrapping or joining a cluster. */
export interface InitialiseOptions extends CallOptions {
  /** Settings that are passed to the hooks. */
  readonly config?: Readonly<Record<string, string>>;
}

/** Default timeout of a bootstrap or join, which waits for disks and elections. */
const INITIALIZE_TIMEOUT_MS = 300_000;

/**
 * Controls the daemon of one state directory. An instance holds no resources: each call opens and closes its own
 * connection to the control socket. Importing it loads neither Nest nor an HTTP client.
 *
 * Most calls accept `timeoutMs` (0 disables the timeout) and `signal`. A failed call rejects with a
 * `MicroclusterClientError` that has the daemon's status and message, or the reason why the daemon was unreachable.
 *
 * @example
 * const app = new Microcluster('/var/lib/itemsd');
 * await app.newCluster('c1', '10.0.0.1:8443');
 * const token = await app.newJoinToken('c2');
 */
export class Microcluster extends MicroclusterControl<Fix> {
  /** Absolute path of the state directory. */
  readonly stateDir: string;

  /**
   * @throws TypeError if `stateDir` is empty
   * @throws InvalidValueError if the path is evidently a mistake, for example because it ends with whitespace
   */
  constructor(stateDir: string) {
    super();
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

  /**
   * Bootstraps a cluster with this daemon as its first member, `name` at `address` (`ip:port` or `host:port`). Default timeout: 5
   * minutes.
   */
  newCluster(name: string, address: string, options: InitialiseOptions = {}): Promise<void> {
    return this.#initialize({ name, address, bootstrap: true, join_token: '' }, options);
  }

  /**
   * Like {@link newCluster}, but the cluster starts the application only after a backup has been restored into it.
   * Default timeout: 5 minutes.
   */
  rebuildCluster(name: string, address: string, options: InitialiseOptions = {}): Promise<void> {
    const control = { name, address, bootstrap: false, rebuild: true, join_token: '' };
    return this.#initialize(control, options);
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
   * Compares the state of all members and reports problems, as `microctl doctor` does. It queries the members
   * concurrently, and checks what it can even if the daemon or the database is down.
   *
   * @param options.requestTimeoutMs the timeout of each request, in milliseconds. Default 5,000.
   */
  async diagnose(options?: CollectOptions): Promise<Diagnosis> {
    const { collectFacts } = await import('./operations/doctor/collect.js');
    const { diagnose } = await import('./operations/doctor/diagnose.js');
    const { enginesOf } = await import('./operations/doctor/check-database-processes.js');
    const { releasesOf } = await import('./operations/doctor/describe-releases.js');
    const facts = await collectFacts(this, options);
    return {
      findings: diagnose(facts).map(({ console: _console, ...finding }) => finding),
      members: facts.members.length,
      engines: enginesOf(facts),
      releases: releasesOf(facts),
    };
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
   * Applies the fix of a finding through the daemon, which records it in the audit log. If the daemon is down or does
   * not offer the fix, this process applies it.
   *
   * @throws Error with the reason if the fix cannot be applied
   */
  async repair(fix: Fix, options?: CallOptions): Promise<void> {
    const { fixId } = await import('./operations/status/problems.js');
    try {
      await this.call('POST', `/core/1.0/doctor/repairs/${fixId(fix)}`, options);
    } catch (error) {
      const isNotOffered = isClientError(error, 'REPLIED') && error.status === 404;
      if (!isNotOffered && !isClientError(error, 'UNREACHABLE')) throw error;
      const { applyFix } = await import('./operations/doctor/apply-fix.js');
      await applyFix(this, fix, options);
    }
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
    member: Omit<Control, 'config'>,
    { config = {}, ...call }: InitialiseOptions,
  ): Promise<void> {
    const control = { ...member, config: { ...config } };
    const query = timeoutQuery(call.timeoutMs);
    return this.withClient((client) =>
      client.control(control, { timeoutMs: INITIALIZE_TIMEOUT_MS, ...call, query }),
    );
  }

  protected createClient(): MicroclusterClient {
    return this.localClient();
  }

  protected override offlineDirectory(): string {
    return this.stateDir;
  }
}
