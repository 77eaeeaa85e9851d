/**
 * The interface of the host that runs a native dqlite node: a supervised child process, or the current process in
 * tests.
 */
import type { Duplex } from 'node:stream';
import type { Socket } from 'node:net';
import type { NodeInfo } from './values.js';

/** A PEM-encoded certificate and key that this node presents to its peers. */
export interface TlsIdentity {
  readonly certificate: string;
  readonly privateKey: string;
}

/**
 * How Raft traffic reaches the peers.
 *
 * - `tcp`: libdqlite listens on the node's address itself and dials its peers directly.
 * - `tls`: we run a TLS listener on the node's address, which carries plain dqlite (dqlite-protocol.md, "Connections").
 * - `tunnel`: there is no listener. The owner of the Core API port passes sockets in, and peers are dialed through
 *   their Core API (protocol.md, "Database tunnel").
 */
export type NodeTransport =
  | { readonly kind: 'tcp' }
  | { readonly kind: 'tls'; readonly identity: TlsIdentity; readonly trusted: string }
  | ({ readonly kind: 'tunnel' } & TunnelTrust);

/**
 * The keys and trusted certificates of a node in `tunnel` mode. {@link NodeHost.updateTrust} replaces them all at once.
 */
export interface TunnelTrust {
  /** The member certificate, which this member presents when it dials a peer. */
  readonly identity: TlsIdentity;
  /** Presented to peers that dial us: the cluster certificate. */
  readonly serving: TlsIdentity;
  /** The cluster certificates (PEM) that a dialed peer may present. There is more than one during a rotation. */
  readonly trustedServers: readonly string[];
  /** The certificates (PEM) of members whose connections are accepted. */
  readonly trustedPeers: readonly string[];
  /**
   * Addresses that must not be dialed. The node there belongs to another cluster, although it presents the same
   * certificate and may claim to be the leader.
   */
  readonly blockedAddresses?: readonly string[];
  /** Maps a peer's address to the address to dial instead. Tests use it to put a proxy between members. */
  readonly routes?: Readonly<Record<string, string>>;
}

export interface NodeStartOptions {
  readonly id: bigint;
  readonly address: string;
  /** Existing directory that holds the Raft files. */
  readonly directory: string;
  readonly transport: NodeTransport;
  readonly failureDomain?: bigint;
  /**
   * Expected one-way latency in milliseconds, from 1 to 3,600,000. The election timeout is 15 times this value. Default
   * 200, which gives about 3 s, so a shorter stall of the database process does not make followers time out.
   */
  readonly networkLatencyMs?: number;
  /**
   * The number of entries between snapshots, and the number kept after one. Default: derived from the size of the
   * data.
   */
  readonly snapshot?: { readonly threshold: number; readonly trailing: number };
  /**
   * The free disk space, in bytes, that the pinned engine leaves unless it is the only voter. It rejects a write, and
   * postpones a snapshot, that would leave less. Default 0.
   */
  readonly reservedBytes?: number;
}

/** The settings that libdqlite accepts only when a node starts. */
export type NodeChange = Pick<NodeStartOptions, 'failureDomain' | 'networkLatencyMs'>;

export type NodeStatus = 'stopped' | 'starting' | 'running' | 'restarting' | 'stopping' | 'failed';

/** Runs one native node. Methods reject with a `DqliteError`; `NODE_STATE` means it was used in the wrong state. */
export interface NodeHost {
  readonly status: NodeStatus;
  /** Resolves when the node accepts connections. */
  start(options: NodeStartOptions, signal?: AbortSignal): Promise<void>;
  /** Opens a stream to the local node's engine, regardless of the transport. */
  dialLocal(signal: AbortSignal): Promise<Duplex>;
  /**
   * Takes over an inbound TCP socket whose ClientHello offered the dqlite ALPN name. `head` holds the bytes that were
   * already read.
   */
  acceptRaw(socket: Socket, head: Buffer): void;
  /**
   * Takes over an inbound stream that is already authenticated: the upgraded connection of a Go member. The stream is
   * closed if `peerCertificate` (PEM) is no longer trusted.
   */
  acceptStream(stream: Duplex, peerCertificate: string): void;
  /**
   * Replaces the keys and trusted certificates. Connections of peers that are no longer trusted close within a second.
   */
  updateTrust(trust: TunnelTrust): Promise<void>;
  /**
   * Restarts the running node with changed settings. The status is `restarting` in the meantime. If this rejects, the
   * node keeps its old settings, and runs with them as soon as it can start. A host without this method cannot change a
   * node's settings.
   */
  restart?(change: NodeChange, signal: AbortSignal): Promise<void>;
  /**
   * Reports whether the application is inside a transaction. A host that supervises this process then allows it more
   * time.
   */
  reportTransaction?(isOpen: boolean): void;
  /** Drains clients, then stops the node. Idempotent. */
  stop(signal?: AbortSignal): Promise<void>;
  /** Rewrites the Raft configuration of a stopped node. */
  recover(directory: string, members: readonly NodeInfo[]): Promise<void>;
  /** Called on each change of {@link status}; returns an unsubscribe function. */
  onStatus(listener: (status: NodeStatus, reason?: Error) => void): () => void;
}
