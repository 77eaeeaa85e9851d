/** A node and its networking. It runs in the database process, or in the application's process in tests. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { checkSocketApi, socketFromDescriptor } from '../compat/node/sockets.js';
import { DqliteError } from '../errors/index.js';
import { connectAbstract, connectingTcpSocket } from '../native/dial-fd.js';
import { DEFAULT_LATENCY_MS, DqliteNode } from '../native/dqlite-node.js';
import type { NativeStorage } from '../native/native-storage.js';
import { countAccepted, shutdownAccepted, silenceListener } from '../native/node-sockets.js';
import { ipv4SocketAddress, parseHostAndPort } from '../native/socket-address.js';
import type { NodeStartOptions, TunnelTrust } from '../node-host.js';
import { timeLimit } from '../time-limit.js';
import { performance, sleep } from '../timers.js';
import { dialTcp } from '../transport/dial.js';
import type { NodeInfo } from '../values.js';
import { NodeRequests } from './node-requests.js';
import { InboundConnections } from './peers/inbound-connections.js';
import { RaftWorkarounds } from './raft-workarounds/raft-workarounds.js';
import { NodeListener } from './peers/node-listener.js';
import { readView, type LocalNode } from './raft-workarounds/local-node.js';
import { leaderPollOver, dialOver, type PeerDial } from './peers/peer-dial.js';
import { PeerDialer } from './peers/peer-dialer.js';
import { Trust } from './peers/trust.js';
import { successorsOf } from './successors.js';

/** How long libdqlite gets to close all connections, including the time in which the clients are drained. */
const DRAIN_MS = 2_000;
const DRAIN_POLL_MS = 5;
/** The timeout of requests to the local node. A leadership transfer takes up to an election timeout. */
const NODE_TIMEOUT_MS = 8_000;

/** The components of a running node. */
interface Running {
  readonly node: DqliteNode;
  readonly options: NodeStartOptions;
  readonly dial: PeerDial;
  readonly dialer: PeerDialer;
  readonly inbound: InboundConnections | undefined;
  readonly listener: NodeListener | undefined;
  readonly workarounds: RaftWorkarounds;
}

/** Runs at most one node at a time. */
export class NodeRunner {
  #running: Running | undefined;
  #trust: Trust | undefined;
  #isDraining = false;
  /** Whether this node has transferred leadership since its application last responded. */
  #hasGivenUp = false;

  /** @throws DqliteError `NOT_OPEN` */
  get storage(): NativeStorage {
    return this.#require().node.storage;
  }

  /** See {@link DqliteNode.waitingIndex}. */
  get waitingIndex(): bigint {
    return this.#running?.node.waitingIndex ?? 0n;
  }

  /** @throws DqliteError from {@link checkSocketApi}, {@link DqliteNode.create} or {@link DqliteNode.start}; leaks nothing */
  async start(options: NodeStartOptions): Promise<void> {
    this.#requireIdle('start it');
    checkSocketApi();
    this.#isDraining = false;
    const running = this.#assemble(options);
    this.#running = running;
    try {
      await running.node.start();
      await running.listener?.listen(options.address);
      if (running.node.state !== 'running') {
        throw new DqliteError('NODE_STATE', {
          action: 'finish starting',
          state: running.node.state,
        });
      }
      running.workarounds.start();
    } catch (error) {
      await this.#tearDown(running);
      throw error;
    }
  }

  /** See `DqliteProcess.waitForCatchUp`. @throws DqliteError `NOT_OPEN` */
  waitForCatchUp(): Promise<void> {
    return this.#require().workarounds.catchUp.wait();
  }

  /** Opens a socket to the node that can be passed to another process. @throws DqliteError `NOT_OPEN` */
  connectToNode(): Socket {
    return socketFromDescriptor(connectAbstract(this.#require().node.bindAddress, false));
  }

  /** Opens a stream to the node for use in this process. @throws DqliteError `NOT_OPEN`, `CONNECTION_LOST` */
  async dialLocal(signal: AbortSignal): Promise<Duplex> {
    const { bindAddress } = this.#require().node;
    return bindAddress.startsWith('@') ? this.connectToNode() : dialTcp(bindAddress, signal);
  }

  /** Takes ownership of an inbound socket. Closes it unless a node is running in `tunnel` mode. */
  acceptRaw(socket: Socket, head: Buffer): void {
    const inbound = this.#running?.inbound;
    if (inbound === undefined) socket.destroy();
    else inbound.accept(socket, head);
  }

  /**
   * Replaces the keys and the trust list, and disconnects peers that are no longer trusted.
   *
   * @throws Error if a certificate is invalid
   */
  updateTrust(source: TunnelTrust): void {
    const trust = new Trust(source);
    const earlier = this.#trust;
    this.#trust = trust;
    const { inbound, dialer } = this.#running ?? {};
    if (inbound === undefined || dialer === undefined) return;
    inbound.trust = trust;
    inbound.connections.closeWhere((fingerprint) => !trust.trustsPeer(fingerprint));
    // All members serve the same certificate, so an outbound connection does not identify its peer. If any peer has
    // lost trust, close all outbound connections. The next message to a remaining peer reconnects.
    const isPeerRemoved = earlier !== undefined && !trust.keepsPeersOf(earlier);
    dialer.closeWhere(
      (fingerprint) =>
        isPeerRemoved || fingerprint === undefined || !trust.trustsServer(fingerprint),
    );
  }

  /** Drains, then stops. Idempotent. */
  async stop(): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    if (running.node.state === 'running') await this.#drain(running);
    await this.#tearDown(running);
  }

  /** Rewrites the Raft configuration in a directory that no node uses. @throws DqliteError */
  recover(directory: string, members: readonly NodeInfo[]): void {
    this.#requireIdle('recover');
    const node = DqliteNode.create({
      id: 1n,
      address: '1',
      directory,
      bindAddress: '@',
      connect: () => {
        throw new Error('the node is not running');
      },
    });
    try {
      node.recover(members);
    } finally {
      node.close();
    }
  }

  /**
   * Makes sure that a hung application blocks no other member, if this node is the leader. Transfers leadership to a
   * voter that responds. Without one, disconnects the local clients, which may hold the write lock.
   *
   * @param resumed aborts when the application responds again, which leaves everything as it is
   */
  async giveUpLeadership(resumed: AbortSignal): Promise<void> {
    const running = this.#require();
    const { address } = running.options;
    const signal = timeLimit(NODE_TIMEOUT_MS);
    const { leader, members } = await readView(await this.dialLocal(signal), signal);
    if (leader.address !== address || members.length === 1) return;
    // Outside a tunnel, a voter with a hung application responds too, and would return leadership without end.
    if (!this.#hasGivenUp || running.options.transport.kind === 'tunnel') {
      for await (const { id } of successorsOf(address, members, running.dial)) {
        if (resumed.aborted) return;
        if (!(await this.#transferLeadership(running, id))) continue;
        this.#hasGivenUp = !resumed.aborted;
        return;
      }
    }
    if (!resumed.aborted) this.#disconnectLocalClients(running);
  }

  /** Call this when the application responds. */
  recordResponse(): void {
    this.#hasGivenUp = false;
  }

  /** Returns whether the transfer succeeded. It fails if the voter cannot catch up within an election timeout. */
  async #transferLeadership(running: Running, id: bigint): Promise<boolean> {
    // Disconnect the clients first, because a result in flight would make libdqlite abort (dqlite-protocol.md, rule 13).
    this.#disconnectClients(running);
    const signal = timeLimit(NODE_TIMEOUT_MS);
    const connection = new NodeRequests(await this.dialLocal(signal), signal);
    try {
      await connection.transferLeadership(id);
      return true;
    } catch {
      return false;
    } finally {
      connection.close();
    }
  }

  #assemble(options: NodeStartOptions): Running {
    const { transport, address, networkLatencyMs: latencyMs = DEFAULT_LATENCY_MS } = options;
    const target = parseHostAndPort(address);
    // Name the socket of a proxied connection, which distinguishes it from local clients.
    const connectAsPeer = () =>
      socketFromDescriptor(connectAbstract(this.#require().node.bindAddress, true));
    const isDirect =
      transport.kind === 'tcp' && target !== undefined && ipv4SocketAddress(target) !== undefined;
    const trust = () => this.#trust;
    const dial = dialOver(transport, trust);
    const dialer = new PeerDialer(dial);
    const localNode: LocalNode = {
      id: options.id,
      address,
      directory: options.directory,
      connectToNode: (signal) => this.dialLocal(signal),
      connectAsPeer,
      dial,
      pollLeader: leaderPollOver(transport, trust),
    };
    const workarounds = new RaftWorkarounds(localNode, dialer, latencyMs);
    const gated = { connectAsPeer, ...workarounds.inbound };
    let inbound: InboundConnections | undefined;
    let listener: NodeListener | undefined;
    if (transport.kind === 'tunnel') {
      this.#trust = new Trust(transport);
      inbound = new InboundConnections(this.#trust, gated);
    } else if (!isDirect) {
      listener = new NodeListener(gated, transport.kind === 'tls' ? transport : undefined);
    }
    const proxied = dialer.connect;
    const node = DqliteNode.create({
      ...options,
      bindAddress: isDirect ? address : '@',
      connect: transport.kind === 'tcp' ? (to) => connectingTcpSocket(to) ?? proxied(to) : proxied,
    });
    return { node, options, dial, dialer, inbound, listener, workarounds };
  }

  /** Disconnects local and remote SQL clients. Raft peers stay connected. */
  #disconnectClients(running: Running): void {
    running.inbound?.connections.closeWhere((_, kind) => kind !== 'raft');
    running.listener?.connections.closeWhere((_, kind) => kind !== 'raft');
    this.#disconnectLocalClients(running);
  }

  #disconnectLocalClients({ node }: Running): void {
    if (node.bindAddress.startsWith('@')) shutdownAccepted(node.bindAddress, 'unnamed');
  }

  /** Closes all inbound connections, clients first, and waits until libdqlite has closed its ends. */
  async #drain(running: Running): Promise<void> {
    this.#isDraining = true;
    running.workarounds.close();
    const { node, inbound, listener } = running;
    const end = performance.now() + DRAIN_MS;
    if (!node.bindAddress.startsWith('@')) silenceListener(node.bindAddress);
    await Promise.all([inbound?.connections.drainClients(), listener?.connections.drainClients()]);
    this.#disconnectClients(running);
    inbound?.close();
    await listener?.close();
    shutdownAccepted(node.bindAddress, 'all');
    while (countAccepted(node.bindAddress, 'all') > 0 && performance.now() < end) {
      await sleep(DRAIN_POLL_MS);
    }
  }

  async #tearDown(running: Running): Promise<void> {
    running.workarounds.close();
    try {
      await running.node.stop();
    } finally {
      running.inbound?.close();
      running.dialer.close();
      await running.listener?.close();
      if (this.#running === running) this.#running = undefined;
    }
  }

  #requireIdle(action: string): void {
    if (this.#running === undefined) return;
    throw new DqliteError('NODE_STATE', { action, state: this.#running.node.state });
  }

  #require(): Running {
    if (this.#running?.node.state !== 'running' || this.#isDraining) {
      throw new DqliteError('NOT_OPEN', { what: 'The local node' });
    }
    return this.#running;
  }
}
