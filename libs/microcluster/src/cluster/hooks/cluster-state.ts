/** Gives handlers and hooks access to their member and its cluster. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { DqliteDataSource, NodeInfo } from '@microcluster/dqlite';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EntityManager } from 'typeorm';
import { currentHookCall } from '../../client/hook-call.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import type { Release } from '../../database/migrations/apply/check-versions.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { noLeader } from '../../errors/no-leader.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import { decodeExtensionsCell } from '../../protocol/extensions-cell.js';
import { extensionName } from '../../settings/migration-marks.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { ClusterClock } from '../clock/cluster-clock.js';
import type { ClusterTime } from '../clock/decide-time.js';
import type { PeerAnswer, Peers } from '../peers/peers.js';
import type { ApplicationPeers } from './application-peers.js';

/** The dependencies of {@link ClusterState}. */
export interface ClusterStateDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly daemon: Pick<DaemonView, 'databaseStatus'> & {
    readonly signal: AbortSignal;
    readonly awaitsRestore: boolean;
  };
  readonly runtime: { readonly opened: Pick<DatabaseRuntime, 'members' | 'leader'> };
  readonly upgrades: Release;
  readonly peers: Peers;
  readonly applications: ApplicationPeers;
  readonly clock: Pick<ClusterClock, 'time'>;
  readonly dataSource: DqliteDataSource;
  readonly declared: DeclaredServers;
}

/** The absolute paths of a member's state files and directories. */
export interface StatePaths {
  readonly root: string;
  readonly database: string;
  readonly trustStore: string;
  readonly certificates: string;
  readonly controlSocket: string;
}

/**
 * The current state of this member and its cluster. Inject it anywhere, or take it from the context of a hook.
 *
 * @example
 * constructor(private readonly cluster: ClusterState) {}
 *
 * async describe() {
 *   return { member: this.cluster.name, isLeader: await this.cluster.isLeader() };
 * }
 */
export class ClusterState {
  constructor(private readonly deps: ClusterStateDeps) {}

  /** This member's name. Before a bootstrap or join begins, it is the host name. */
  get name(): string {
    return this.deps.identity.name;
  }

  /** This member's `ip:port`. Before a bootstrap or join begins, it is `preInitListenAddress`, or empty. */
  get address(): string {
    return this.deps.identity.address;
  }

  /** The application's version. */
  get version(): string {
    return this.deps.args.version;
  }

  /**
   * Whether this member is a witness. A witness runs none of the application's hooks, but still creates all providers.
   * Check this in a constructor or a factory before you open a device, start a timer or subscribe to messages.
   */
  get isWitness(): boolean {
    return this.deps.args.witness;
  }

  /**
   * Whether the cluster is being rebuilt, and has no data yet. The restore will replace what a bootstrap or join hook
   * writes to the database. It is `false` until the database has opened, and so in `@OnPreInit()`.
   */
  get awaitsRestore(): boolean {
    return this.deps.daemon.awaitsRestore;
  }

  /**
   * Whether this machine was removed or reset. It stays `true` across restarts, until a bootstrap or join has
   * completed. It is `false` with an empty state directory, and on a member that only cannot reach the others. To clean
   * up after a removal, check it in both `@OnDatabaseClose()` and `@OnStart()`.
   */
  get wasRemoved(): boolean {
    return this.deps.state.removalMark.isSet;
  }

  get paths(): StatePaths {
    const { state } = this.deps;
    return {
      root: state.path,
      database: state.databasePath,
      trustStore: state.truststorePath,
      certificates: state.certificatesPath,
      controlSocket: state.controlSocketPath,
    };
  }

  /** This member's certificate in PEM format. It identifies the member to its peers. */
  get serverCertificate(): string {
    return this.deps.identity.server.certificate;
  }

  /**
   * The cluster certificate in PEM format, which all members present.
   *
   * @throws MicroclusterError `NOT_INITIALISED` before initialization
   */
  get clusterCertificate(): string {
    return this.deps.identity.cluster.certificate;
  }

  /**
   * Whether the database is open, and the status message that the Core API reports. During a bootstrap, a join or its
   * rollback, the database is open only for the hooks.
   */
  get databaseStatus(): { readonly open: boolean; readonly text: string } {
    const { open, text } = this.deps.daemon.databaseStatus(currentHookCall());
    return { open, text };
  }

  /**
   * The time on which the voters' clocks agree. One wrong clock does not affect it, so check it before you delete or start
   * something because of a date. It is `undefined` if no other member's clock is known, as in a cluster of one.
   */
  get time(): ClusterTime | undefined {
    return this.deps.clock.time;
  }

  /** The schema versions that this release migrates the database to. */
  get schemaVersions(): SchemaVersions {
    return this.deps.upgrades.versions;
  }

  /** The members in the trust store, including this one. */
  get trustedMembers(): readonly TrustedMember[] {
    return this.deps.trust.list();
  }

  /**
   * The members that were witnesses at their last start, including offline ones. It reads the database. Without a
   * quorum, it returns the result of the last read.
   */
  witnesses(): Promise<TrustedMember[]> {
    return this.deps.applications.witnessesAmong(this.trustedMembers);
  }

  /** The names of the servers whose listeners can be configured at run time (protocol.md, "Configuration"). */
  get additionalServers(): readonly string[] {
    return this.deps.declared.additional.map((server) => server.name);
  }

  /** Whether this release has the named API extension. Other members can lack it only if it is marked with `expand()`. */
  hasExtension(name: string): boolean {
    return this.deps.upgrades.extensions.includes(name);
  }

  /**
   * Whether every member, including offline ones, had the named API extension at its last start. Each call reads the
   * database. A rollback can make the result `false` again.
   *
   * @throws DqliteError `NOT_OPEN` if the database is not open
   */
  async allMembersHaveExtension(name: string): Promise<boolean> {
    const { dataSource } = this.deps;
    const rows = await dataSource.withOptions({ consistency: 'linearizable' }, () =>
      dataSource.query<{ api_extensions: unknown }[]>(
        'SELECT api_extensions FROM core_cluster_members',
      ),
    );
    return rows.every((row) =>
      decodeExtensionsCell(row.api_extensions)?.includes(extensionName(name)),
    );
  }

  /**
   * Runs `work` in a transaction on the replicated database.
   *
   * @throws DqliteError `NOT_OPEN` if the database is not open
   */
  transaction<T>(work: (manager: EntityManager) => Promise<T>): Promise<T> {
    return this.deps.dataSource.transaction(work);
  }

  /** Fetches the database nodes and their roles from the leader. */
  databaseMembers(signal: AbortSignal = this.requestSignal()): Promise<readonly NodeInfo[]> {
    return this.deps.runtime.opened.members(signal);
  }

  /**
   * Returns the address of the leader.
   *
   * @throws MicroclusterError 503 if no leader is found within `timeouts.request`
   */
  async leaderAddress(signal: AbortSignal = this.requestSignal()): Promise<string> {
    const leader = await this.deps.runtime.opened.leader(signal);
    if (leader === undefined) {
      throw noLeader();
    }
    return leader;
  }

  /** Whether this member is currently the leader. */
  async isLeader(signal?: AbortSignal): Promise<boolean> {
    return (await this.leaderAddress(signal)) === this.address;
  }

  /**
   * Runs `call` with a client that is connected to the leader.
   *
   * @throws MicroclusterClientError if the leader rejects the request or is unreachable. A witness can be the leader
   * for a few seconds, and rejects requests for the application with 503.
   * @throws MicroclusterError 503 if there is no leader
   */
  async askLeader<T>(call: (client: MicroclusterClient) => Promise<T>): Promise<T> {
    return this.deps.peers.with(await this.leaderAddress(), call);
  }

  /**
   * Runs `call` with a client that is connected to the member `name`.
   *
   * @throws MicroclusterError 404 if the trust store has no member of that name
   */
  async askMember<T>(name: string, call: (client: MicroclusterClient) => Promise<T>): Promise<T> {
    const member = this.deps.trust.byName(name);
    if (member === undefined) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `Cluster member "${name}"` });
    }
    return this.deps.peers.with(member.address, call);
  }

  /**
   * Runs `call` concurrently for every other member, and waits for all results.
   *
   * @param call pass `notification: true` with a request that the other members would otherwise forward in turn
   * @returns a result or an error for each other member, so one failure does not reject the promise. The list is empty
   * in a cluster of one. It omits a witness from a request for the application, whether it is online or not.
   */
  async askOthers<T>(
    call: (client: MicroclusterClient, member: TrustedMember) => Promise<T>,
  ): Promise<PeerAnswer<T>[]> {
    return this.deps.applications.callEach(this.deps.peers.others(), call, { atOnce: true });
  }

  private requestSignal(): AbortSignal {
    return anySignal(this.deps.daemon.signal, timeLimit(this.deps.args.timeouts.request));
  }
}
