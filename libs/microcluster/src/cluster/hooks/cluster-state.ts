/** What a handler or hook may know of its member and cluster, and do with them. */
import type { DqliteDataSource, NodeInfo } from '@microcluster/dqlite';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EntityManager } from 'typeorm';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import type { OpenEngine } from '../../database/engine/engine-runtime.js';
import type { Release } from '../../database/schema/check-versions.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { noLeader } from '../../errors/no-leader.js';
import type { DaemonView } from '../../http/access/daemon-view.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { PeerAnswer, Peers } from '../peers/peers.js';

/** The daemon's parts that the state shows. */
export interface ClusterStateDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly daemon: Pick<DaemonView, 'databaseStatus'> & { readonly signal: AbortSignal };
  readonly runtime: { readonly opened: Pick<OpenEngine, 'members' | 'leader'> };
  readonly schema: Release;
  readonly peers: Peers;
  readonly dataSource: DqliteDataSource;
  readonly declared: DeclaredServers;
}

/** Where a member keeps what it must remember; all absolute. */
export interface StatePaths {
  readonly root: string;
  readonly database: string;
  readonly trustStore: string;
  readonly certificates: string;
  readonly controlSocket: string;
}

/**
 * This member and its cluster, as seen now. Injectable anywhere, and part of the context of every hook.
 *
 * @example
 * constructor(private readonly cluster: ClusterState) {}
 */
export class ClusterState {
  constructor(private readonly deps: ClusterStateDeps) {}

  /** This member's name; the host's before initialisation. */
  get name(): string {
    return this.deps.identity.name;
  }

  /** This member's `ip:port`; empty before initialisation. */
  get address(): string {
    return this.deps.identity.address;
  }

  /** The application's version. */
  get version(): string {
    return this.deps.args.version;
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

  /** This member's own certificate, PEM: its identity towards the others. */
  get serverCertificate(): string {
    return this.deps.identity.server.certificate;
  }

  /** The certificate that all members show, PEM. @throws MicroclusterError `NOT_INITIALISED` */
  get clusterCertificate(): string {
    return this.deps.identity.cluster.certificate;
  }

  /** Whether the database is open, with the status text of the Core API. */
  get databaseStatus(): { readonly open: boolean; readonly text: string } {
    const { open, text } = this.deps.daemon.databaseStatus();
    return { open, text };
  }

  /** The schema that this release brings the database to. */
  get schemaVersions(): SchemaVersions {
    return this.deps.schema.versions;
  }

  /** The members that are trusted at this moment, this one included. */
  get trustedMembers(): readonly TrustedMember[] {
    return this.deps.trust.list();
  }

  /** Names of the servers whose listeners can be configured while the daemon runs (protocol.md, "Configuration"). */
  get additionalServers(): readonly string[] {
    return this.deps.declared.additional.map((server) => server.name);
  }

  /** Whether this release has an API extension; every member has the same ones. */
  hasExtension(name: string): boolean {
    return this.deps.schema.extensions.includes(name);
  }

  /** Runs `work` in a transaction of the replicated database. @throws DqliteError `NOT_OPEN` before it is open */
  transaction<T>(work: (manager: EntityManager) => Promise<T>): Promise<T> {
    return this.deps.dataSource.transaction(work);
  }

  /** The database nodes with their roles, from the leader. */
  databaseMembers(signal: AbortSignal = this.limit()): Promise<readonly NodeInfo[]> {
    return this.deps.runtime.opened.members(signal);
  }

  /** Address of the leader. @throws MicroclusterError 503 when there is none within the request limit */
  async leaderAddress(signal: AbortSignal = this.limit()): Promise<string> {
    const leader = await this.deps.runtime.opened.leader(signal);
    if (leader === undefined) {
      throw noLeader();
    }
    return leader;
  }

  /** Whether this member leads the database right now. */
  async isLeader(signal?: AbortSignal): Promise<boolean> {
    return (await this.leaderAddress(signal)) === this.address;
  }

  /**
   * Asks the leader one question.
   *
   * @throws MicroclusterClientError when the leader refuses or cannot be reached; MicroclusterError 503 without one
   */
  async askLeader<T>(question: (client: MicroclusterClient) => Promise<T>): Promise<T> {
    return this.deps.peers.with(await this.leaderAddress(), question);
  }

  /** Asks the member called `name` one question. @throws MicroclusterError 404 when nobody of that name is trusted */
  async askMember<T>(
    name: string,
    question: (client: MicroclusterClient) => Promise<T>,
  ): Promise<T> {
    const member = this.deps.trust.byName(name);
    if (member === undefined) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `Cluster member "${name}"` });
    }
    return this.deps.peers.with(member.address, question);
  }

  /**
   * Asks all other members at once and waits for every answer; in a cluster of one the list is empty.
   *
   * @param question pass `notification: true` with a call that the others would pass on in turn
   * @returns an answer or an error for each of them; never rejects because of one
   */
  askOthers<T>(
    question: (client: MicroclusterClient, member: TrustedMember) => Promise<T>,
  ): Promise<PeerAnswer<T>[]> {
    return this.deps.peers.callEach(this.deps.peers.others(), question);
  }

  private limit(): AbortSignal {
    return AbortSignal.any([this.deps.daemon.signal, timeLimit(this.deps.args.timeouts.request)]);
  }
}
