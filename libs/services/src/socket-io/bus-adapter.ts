/** The Socket.IO adapter of one namespace. Socket.IO's own cluster protocol runs over the bus. */
import { performance, setTimeout, sleep } from '@microcluster/nest/timers';
import type { LoggerService } from '@nestjs/common';
import type { Namespace } from 'socket.io';
import {
  Adapter,
  ClusterAdapterWithHeartbeat,
  MessageType,
  type BroadcastOptions,
  type ClusterMessage,
  type ClusterResponse,
  type Room,
} from 'socket.io-adapter';
import { describeFailure } from '../common/service-error.js';
import type { BusChannel } from './bus-channel.js';
import type { Envelope } from './message-codec.js';

/** How long after its start a server waits to hear from all members. A member without Socket.IO never responds. */
const STARTUP_WAIT_MS = 2_000;
const STARTUP_POLL_MS = 10;

export interface BusAdapterDeps {
  /** The members that will not respond to an announcement. */
  readonly witnesses: ReadonlySet<string>;
  readonly channel: BusChannel;
  readonly logger: Pick<LoggerService, 'warn'>;
  /** An adapter is in this set until it is closed. */
  readonly open: Set<BusAdapter>;
  /** False until this member can send messages. */
  readonly hasStarted: () => boolean;
}

export class BusAdapter extends ClusterAdapterWithHeartbeat {
  private announcedAt: number | undefined;
  /** The members that have sent a message since the announcement. */
  private readonly heardFrom = new Set<string>();
  /** Whether all responses to the announcement have arrived. */
  private knowsPeers = false;
  private discovery: Promise<void> | undefined;
  /** How many adapters of other members have closed. */
  private closedPeers = 0;
  private holds = 0;
  private unsubscribe: (() => void) | undefined;
  private readonly releaseOnClose: () => void;

  constructor(
    private readonly namespace: Namespace,
    private readonly deps: BusAdapterDeps,
  ) {
    super(namespace, {});
    deps.open.add(this);
    this.releaseOnClose = this.holdSubscription();
    namespace.use((_socket, next) => this.admit(next));
    // Call `init()` here, because Socket.IO 4.8.0 does not.
    queueMicrotask(() => {
      if (this.announcedAt === undefined) this.init();
    });
  }

  /** Announces this adapter. Each member that has the namespace responds. */
  override init(): void {
    if (!this.deps.hasStarted()) return;
    this.announcedAt = performance.now();
    this.heardFrom.clear();
    this.knowsPeers = false;
    super.init();
  }

  override close(): void {
    if (!this.deps.open.delete(this)) return;
    super.close();
    this.releaseOnClose();
  }

  // Override the next four operations, which the base class applies to local sockets only after an `await`. They would
  // be overtaken by `socket.emit()` and `socket.leave()`, and an encoding error would be an unhandled rejection.

  override broadcast(packet: unknown, options: BroadcastOptions): Promise<void> {
    this.publishOperation(MessageType.BROADCAST, options, { packet });
    Adapter.prototype.broadcast.call(this, packet, options);
    return Promise.resolve();
  }

  override addSockets(options: BroadcastOptions, rooms: Room[]): Promise<void> {
    this.publishOperation(MessageType.SOCKETS_JOIN, options, { rooms });
    Adapter.prototype.addSockets.call(this, options, rooms);
    return Promise.resolve();
  }

  override delSockets(options: BroadcastOptions, rooms: Room[]): Promise<void> {
    this.publishOperation(MessageType.SOCKETS_LEAVE, options, { rooms });
    Adapter.prototype.delSockets.call(this, options, rooms);
    return Promise.resolve();
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): Promise<void> {
    this.publishOperation(MessageType.DISCONNECT_SOCKETS, options, { close });
    Adapter.prototype.disconnectSockets.call(this, options, close);
    return Promise.resolve();
  }

  /**
   * Socket.IO expects exactly `serverCount()` calls of `onClientCount`. A different number of members responds if the
   * broadcast is local, or if a member creates or removes the namespace meanwhile. So this collects the counts first.
   */
  override broadcastWithAck(
    packet: unknown,
    options: BroadcastOptions,
    onClientCount: (count: number) => void,
    onAck: (...args: unknown[]) => void,
  ): void {
    const { local = false, timeout = 0 } = options.flags ?? {};
    const closedBefore = this.closedPeers;
    const counts: number[] = [];
    /** Set from the end of the round trip until the report. */
    let servers: number | undefined;
    const report = (): void => {
      if (servers === undefined) return;
      // If a known member has missed the broadcast, the caller must get a timeout.
      if (!local && counts.length + this.closedPeers - closedBefore < servers) return;
      for (let server = 1; server < servers; server += 1) onClientCount(0);
      servers = undefined;
      onClientCount(counts.reduce((sum, count) => sum + count, 0));
    };
    const onCount = (count: number): void => {
      counts.push(count);
      report();
    };
    const onRoundTrip = ([serverCount]: [number, unknown]): void => {
      servers = serverCount;
      report();
    };
    setTimeout(this.holdSubscription(), timeout).unref();
    super.broadcastWithAck(packet, options, onCount, onAck);
    // If the round trip times out, Socket.IO reports its own timeout to the caller.
    Promise.all([this.serverCount(), local || this.roundTrip(timeout)]).then(
      onRoundTrip,
      () => undefined,
    );
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const release = this.holdSubscription();
    try {
      if (!this.knowsPeers && !options.flags?.local)
        await this.discoverPeers(options.flags?.timeout);
      return await super.fetchSockets(options);
    } finally {
      release();
    }
  }

  override async serverSideEmit(packet: unknown[]): Promise<void> {
    const acknowledge = packet.at(-1);
    if (typeof acknowledge !== 'function') {
      // Wait for the discovery, so that an event does not overtake an earlier one that waits.
      if (this.discovery !== undefined) await this.discovery;
      return super.serverSideEmit(packet);
    }
    const release = this.holdSubscription();
    const onResult = (...result: unknown[]): void => {
      release();
      acknowledge(...result);
    };
    if (!this.knowsPeers) {
      this.discovery ??= this.discoverPeers()
        .catch((error: unknown) =>
          this.deps.logger.warn(
            `serverSideEmit() leaves out a member that does not respond: ${describeFailure(error)}`,
          ),
        )
        .finally(() => (this.discovery = undefined));
    }
    if (this.discovery !== undefined) await this.discovery;
    return super.serverSideEmit([...packet.slice(0, -1), onResult]);
  }

  protected override async doPublish(message: ClusterMessage): Promise<string> {
    const { channel, hasStarted } = this.deps;
    // Announce nothing while this member is starting, because the bus would log these messages as dropped.
    if (!('data' in message) && !hasStarted()) return '';
    channel.send({ message });
    // Announce the close again, because any message makes the other members count this adapter and wait for its responses.
    if (this.isClosed && message.type !== MessageType.ADAPTER_CLOSE) super.close();
    return '';
  }

  protected override async doPublishResponse(
    peer: string,
    response: ClusterResponse,
  ): Promise<void> {
    const at = peer.indexOf('@');
    this.deps.channel.send({ message: response, requester: peer.slice(0, at) }, peer.slice(at + 1));
    if (this.isClosed) super.close();
  }

  private get isClosed(): boolean {
    return !this.deps.open.has(this);
  }

  private publishOperation(
    type: MessageType,
    { rooms, except = new Set(), flags }: BroadcastOptions,
    data: object,
  ): void {
    if (flags?.local) return;
    const opts = { rooms: [...rooms], except: [...except], flags };
    void this.publishAndReturnOffset({ type, data: { ...data, opts } } as ClusterMessage);
  }

  private receive({ message, requester }: Envelope, from: string): void {
    if (requester !== undefined && requester !== this.uid) return;
    if (this.isClosed && requester === undefined && 'data' in message) return;
    this.heardFrom.add(from);
    if (message.type === MessageType.ADAPTER_CLOSE) this.closedPeers += 1;
    // A peer's id includes its member, so that a response goes only to that member.
    const uid = `${message.uid}@${from}`;
    if (message.type === MessageType.BROADCAST && message.data.requestId === undefined) {
      // Count any message as a heartbeat, because the real one may be queued behind a long burst.
      this.onMessage({ type: MessageType.HEARTBEAT, uid, nsp: message.nsp });
      // Bypass the base class, which would append an argument for connection state recovery that local clients do not get.
      const { rooms, except, flags } = message.data.opts;
      Adapter.prototype.broadcast.call(this, message.data.packet, {
        rooms: new Set(rooms),
        except: new Set(except),
        flags,
      });
    } else this.onMessage({ ...message, uid } as ClusterMessage);
  }

  /**
   * Keeps this adapter subscribed until the returned function is called. Socket.IO closes an empty dynamic namespace
   * before it calls the last `disconnect` listener, whose requests still need their responses.
   */
  private holdSubscription(): () => void {
    this.holds += 1;
    if (this.holds === 1) {
      this.unsubscribe = this.deps.channel.subscribe(this.namespace.name, (envelope, from) =>
        this.receive(envelope, from),
      );
    }
    return () => {
      this.holds -= 1;
      if (this.holds === 0) this.unsubscribe?.();
    };
  }

  /** Delays a client while this member starts, because the requests of other members would still leave it out. */
  private admit(next: () => void): void {
    const main = this.namespace.server.sockets.adapter;
    if (main instanceof BusAdapter && !main.knowsPeers) void main.discoverPeers().finally(next);
    else next();
  }

  /** Waits for the responses to the announcement. @throws if a member does not respond in time */
  private async discoverPeers(timeout?: number): Promise<void> {
    if (this.announcedAt === undefined || this.isClosed) this.init();
    if (this.announcedAt === undefined) return;
    if (this.namespace.name === '/')
      await this.untilHeardFromAll(this.announcedAt + STARTUP_WAIT_MS);
    else await this.roundTrip(timeout);
    this.knowsPeers = true;
  }

  private async untilHeardFromAll(deadline: number): Promise<void> {
    const isSilent = (member: string): boolean =>
      !this.heardFrom.has(member) && !this.deps.witnesses.has(member);
    while (performance.now() < deadline && this.deps.channel.reachableMembers.some(isSilent)) {
      await sleep(STARTUP_POLL_MS);
    }
  }

  /**
   * Resolves when the immediate responses to all earlier messages have arrived. It fetches an empty room of the main
   * namespace, which every member has, and relies on the order of the bus.
   */
  private async roundTrip(timeout = 0): Promise<void> {
    const main = this.namespace.server.sockets.adapter;
    await main.fetchSockets({ rooms: new Set([this.uid]), except: new Set(), flags: { timeout } });
  }
}
