/** The runtime resources of an initialized member: its network listener, its database and its data source. */
import type { Duplex } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { reuseWhile } from '@microcluster/dqlite/internal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { DqliteDataSource, SqlEngine, TunnelTrust } from '@microcluster/dqlite';
import type { ApplicationDataSource } from '../../database/application/application-data-source.js';
import type {
  RuntimeRound,
  DatabaseRuntime,
  FoundDamage,
  OpenPlan,
} from '../../database/engine/database-runtime.js';
import type { EngineSlot } from '../../database/engine/engine-slot.js';
import { openRuntime } from '../../database/engine/open-runtime.js';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isOwnHost } from '../../http/access/decide-trust.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { Features } from '../../settings/features.js';
import { coreListenAddress } from '../../settings/member-addresses.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { isLost } from '../../state/trust/lost-member.js';
import { trackOutbound } from '../../state/trust/track-outbound.js';
import type { TrustStore } from '../../state/trust/trust-store.js';

export interface RuntimeDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly listeners: ListenerSet;
  readonly servers: ServerListeners;
  readonly slot: EngineSlot;
  readonly dataSource: DqliteDataSource;
  readonly application: Pick<ApplicationDataSource, 'shutDown'>;
  readonly features: Features;
  readonly logger: EventLogger;
}

/** Opens and closes, in the right order, everything that exists only while this machine is a member. */
export class MemberRuntime {
  /** The fingerprints of trusted members with which the database must exchange nothing. See `archive-fence.ts`. */
  fenced: readonly string[] = [];
  private database: DatabaseRuntime | undefined;
  private activeDomain = 0n;
  private unfollowTrust: (() => void) | undefined;
  private readonly openListeners = new Set<(database: DatabaseRuntime) => void>();
  private readonly removalListeners = new Set<() => void>();
  private readonly damageListeners = new Set<(found: FoundDamage) => void>();
  private readonly roundListeners = new Set<(round: RuntimeRound) => Promise<void>>();

  constructor(private readonly deps: RuntimeDeps) {
    deps.listeners.onDqliteSocket((socket, head) => {
      if (this.database === undefined) socket.destroy();
      else this.database.acceptRaw(socket, head);
    });
  }

  /**
   * The open database.
   *
   * @throws MicroclusterError `NOT_INITIALISED` if there is none
   */
  get opened(): DatabaseRuntime {
    if (this.database === undefined) {
      throw new MicroclusterError('NOT_INITIALISED', {}, { reason: 'NOT_IN_CLUSTER' });
    }
    return this.database;
  }

  /**
   * The engine for operators' commands. Its calls have priority, and the metrics count them.
   *
   * @throws MicroclusterError `NOT_INITIALISED` until it is ready
   */
  get observedSql(): SqlEngine {
    return this.deps.slot.withPriority();
  }

  /** Like {@link observedSql}, for SQL that an operator has written. */
  get operatorSql(): SqlEngine {
    return this.deps.slot.forOperators();
  }

  /** Calls `listener` when the database has started, before it is ready. */
  onOpen(listener: (database: DatabaseRuntime) => void): void {
    this.openListeners.add(listener);
  }

  /** Calls `listener` when the cluster has removed this member from the Raft configuration. */
  onRemoved(listener: () => void): void {
    this.removalListeners.add(listener);
  }

  /** Calls `listener` after each role check while the database is open. The next check waits for it. */
  onRound(listener: (round: RuntimeRound) => Promise<void>): void {
    this.roundListeners.add(listener);
  }

  onDamage(listener: (found: FoundDamage) => void): void {
    this.damageListeners.add(listener);
  }

  /** Why the open database cannot store entries, if it cannot. */
  get diskFailure(): string | undefined {
    return this.database?.node?.storage.failure;
  }

  get isOpen(): boolean {
    return this.database !== undefined;
  }

  /** The listeners open before the database, because peers must be able to reach the node while it looks for a leader. */
  async openListener(): Promise<void> {
    const { cluster } = this.deps.identity;
    await this.deps.listeners.openTls({
      name: CORE_LISTENER,
      address: coreListenAddress(this.deps.identity.address, this.deps.args),
      keyPair: cluster,
      isRecipient: (address) => isOwnHost(address, [this.deps.identity.address]),
      drainTimeoutMs: this.deps.args.drainConnectionsTimeout,
    });
    await this.deps.servers.openAsMember();
  }

  /** Starts the database according to `plan`, and connects the data source to it. */
  async openDatabase(plan: OpenPlan, signal: AbortSignal): Promise<void> {
    const config = await this.deps.state.readDaemonConfig();
    const failureDomain = config?.['failure-domain'] ?? this.deps.args.failureDomain;
    const trust = this.tunnelTrust();
    const database = await openRuntime(
      { ...this.deps.args, failureDomain },
      {
        plan,
        address: this.deps.identity.address,
        directory: this.deps.state.databasePath,
        trust,
        onDialed: (...dialed) => this.trackSqlConnection(...dialed),
        onDamage: (found) => this.damageListeners.forEach((listener) => listener(found)),
        memberAddresses: () => this.deps.trust.list().map(({ address }) => address),
        exemptFromMemoryLimit: this.deps.features.all.flatMap((it) => it.exemptFromMemoryLimit),
        exemptUpdates: this.deps.features.all.flatMap((it) => it.exemptUpdates),
        signal,
      },
      async (round) => {
        if (this.database !== undefined && this.deps.dataSource.isInitialized) {
          await Promise.all([...this.roundListeners].map((listener) => listener(round)));
        }
      },
    );
    this.database = database;
    this.activeDomain = failureDomain;
    for (const listener of this.openListeners) listener(database);
    database.onRemoved(() => {
      if (this.database !== database) return;
      for (const listener of this.removalListeners) listener();
    });
    this.unfollowTrust = this.deps.trust.onChange(() => {
      this.pushTrust();
    });
    if (!isDeepStrictEqual(trust, this.tunnelTrust()))
      await database.updateTrust(this.tunnelTrust());
    await database.ready(signal);
    this.deps.slot.set(database.sql, this.deps.features.all);
    // The previous leader may be down, so the first statement gets the whole ready timeout.
    const callOptions = { signal, deadlineMs: this.deps.args.timeouts.ready };
    await this.deps.dataSource.withOptions(callOptions, () => this.deps.dataSource.initialize());
  }

  /** The failure domain that the database is running with. */
  get failureDomain(): bigint {
    return this.activeDomain;
  }

  /**
   * Applies a failure domain immediately. Restarts the database if the domain differs.
   *
   * @throws MicroclusterError `FAILED` if the restart fails. The previous domain then stays active.
   */
  async useFailureDomain(domain: bigint): Promise<void> {
    if (domain === this.activeDomain) return;
    try {
      await this.opened.useFailureDomain(domain, timeLimit(this.deps.args.timeouts.ready));
    } catch (cause) {
      const problem = errorMessage(cause);
      const reason = `The database could not be restarted with failure domain ${domain}, and keeps ${this.activeDomain}: ${problem}`;
      throw new MicroclusterError('FAILED', { reason }, { cause });
    }
    this.activeDomain = domain;
    this.deps.logger.log({ event: 'database-restarted', failureDomain: String(domain) });
  }

  /** Transfers leadership and the voter role to other members, if there are any. A failure is only logged. */
  async handOver(): Promise<void> {
    const timeout = timeLimit(this.deps.args.timeouts.handover);
    await this.database?.handover(timeout).catch((error: unknown) => {
      this.deps.logger.warn({ event: 'handover-failed', error });
    });
  }

  /**
   * Closes the network listeners. The database stays open for requests in flight. Idempotent.
   *
   * @param options.drainMs how long requests on the Core API's listener may take, in milliseconds
   * @param options.awaitServers whether to wait for requests on additional servers too
   */
  async closeListeners(options: {
    readonly drainMs: number;
    readonly awaitServers: boolean;
  }): Promise<void> {
    await Promise.all([
      this.deps.listeners.close(CORE_LISTENER, { drainMs: options.drainMs }),
      options.awaitServers ? this.deps.servers.close() : this.deps.servers.retire(),
    ]);
  }

  /** Closes what {@link openDatabase} opened. Idempotent. */
  async closeDatabase(): Promise<void> {
    const database = this.database;
    this.database = undefined;
    this.unfollowTrust?.();
    this.unfollowTrust = undefined;
    await this.deps.application.shutDown();
    if (this.deps.dataSource.isInitialized) {
      await this.deps.dataSource.destroy();
    }
    this.deps.slot.set(undefined);
    await database?.close();
  }

  /** Closes everything without draining, because a request in flight may have caused the reset. Idempotent. */
  async close(): Promise<void> {
    await this.closeListeners({ drainMs: 0, awaitServers: false });
    await this.closeDatabase();
  }

  /** Gives the database the current keys and trusted members, and disconnects peers that are no longer trusted. */
  async refreshTrust(): Promise<void> {
    this.deps.trust.connections.closeUntrusted();
    await this.database?.updateTrust(this.tunnelTrust());
  }

  /** Runs {@link refreshTrust} in the background. */
  pushTrust(): void {
    this.refreshTrust().catch((error: unknown) => {
      this.deps.logger.error({ event: 'trust-update-failed', error });
    });
  }

  /** After a rotation, the pool replaces the connection between two uses, before either side would close it. */
  private trackSqlConnection(stream: Duplex, address: string, fingerprint: string): void {
    const { identity } = this.deps;
    const presented = identity.server;
    trackOutbound(this.deps, stream, fingerprint, address);
    reuseWhile(stream, () => identity.server === presented && !identity.isOverlapping(fingerprint));
  }

  private tunnelTrust(): TunnelTrust {
    const { identity, trust } = this.deps;
    const { cluster } = identity;
    const fenced = this.fenced.flatMap((fingerprint) => trust.byFingerprint(fingerprint) ?? []);
    return {
      identity: identity.clientIdentity,
      serving: { certificate: cluster.certificate, privateKey: cluster.privateKey },
      trustedServers: [...identity.trustedClusterCertificates],
      trustedPeers: trust
        .certificates()
        .filter((pem) => fenced.every(({ certificate }) => certificate !== pem)),
      blockedAddresses: [...trust.list().filter(isLost), ...fenced].map(({ address }) => address),
    };
  }
}
