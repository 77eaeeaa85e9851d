/** The connection that carries this member's messages to one other member. It reconnects until it is closed. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { isSmallCluster, scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { untraced } from '@microcluster/dqlite/internal/untraced';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import {
  backoffDelay,
  clearInterval,
  setInterval,
  sleep,
} from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { WebSocket } from 'ws';
import type { ConcurrencyLimiter } from '../../async/concurrency-limiter.js';
import { peerKindOf } from '../../client/peer-kind.js';
import type { PeerKind } from '../../errors/client-error.js';
import type { DropReason } from './drop-log.js';
import { BUS_PATH, encodeFrame, MAX_SILENT_INTERVALS, PING_INTERVAL_MS } from './frames.js';

/** Messages beyond this many unsent bytes are dropped. */
export const MAX_QUEUED_BYTES = 64 * 1024 * 1024;
/** The connection gets about this many bytes at a time, so that a ping never waits behind the whole queue. */
const WINDOW_BYTES = 1024 * 1024;
/** The assumed memory overhead of a queued message, so that tiny messages are bounded too. */
const BYTES_PER_ENTRY = 1024;
const CONNECT_TIMEOUT_MS = 5_000;
const CLOSE_TIMEOUT_MS = 1_000;
/** After this many pings without a message, keeping a connection has cost as much as a new TLS handshake. */
const QUIET_INTERVALS = 30;
const FIRST_RETRY_MS = 100;
const LAST_RETRY_MS = 2_000;
/** A Go member has no bus, and gets one only with a take-over. */
const UNSUPPORTED_RETRY_MS = 60_000;

/**
 * `connecting` lasts until the first attempt ends. `unsupported` means that the member has no bus. An `idle` link connects
 * for its next message.
 */
export type LinkState = 'idle' | 'connecting' | 'connected' | 'unreachable' | 'unsupported';

export interface OutboundLinkDeps {
  readonly address: string;
  /** Opens an authenticated connection to the member. */
  readonly connect: (signal: AbortSignal) => Promise<Socket>;
  /** The size of the cluster. Default: a small one. */
  readonly members?: () => number;
  /** Shared by all links, because the first message to all members would begin all their handshakes at once. */
  readonly limiter?: Pick<ConcurrencyLimiter, 'run'>;
  /** Default: {@link PING_INTERVAL_MS}. */
  readonly pingIntervalMs?: number;
}

/** `skipped` means that the member has no bus. */
export type SendOutcome = 'sent' | 'skipped' | DropReason;

interface QueuedMessage {
  readonly number: number;
  readonly topic: string;
  /** Shared with the queues of the other recipients. */
  readonly data: Uint8Array;
  readonly onOutcome: (outcome: SendOutcome) => void;
}

export class OutboundLink {
  state: LinkState = 'connecting';
  private readonly stream = randomUUID();
  /** The number of the last message. A dropped message has a number too, so that the receiver notices the loss. */
  private lastNumber = 0;
  /** The member has received the messages up to this number, or knows that they were lost. */
  private confirmedNumber = 0;
  private socket: WebSocket | undefined;
  /** The messages that wait for the next connection attempt, or for room in the window. */
  private readonly queue: QueuedMessage[] = [];
  /** The size of the messages that the connection is writing. */
  private writingBytes = 0;
  /** The size of the queue, plus `writingBytes`. */
  private unsentBytes = 0;
  private pause = new AbortController();
  private readonly closing = new AbortController();
  private readonly running: Promise<void>;

  constructor(private readonly deps: OutboundLinkDeps) {
    this.running = inRootContext(() => this.run());
  }

  get address(): string {
    return this.deps.address;
  }

  /** Calls `onOutcome` exactly once. */
  send(topic: string, data: Uint8Array, onOutcome: QueuedMessage['onOutcome']): void {
    this.lastNumber += 1;
    const message = { number: this.lastNumber, topic, data, onOutcome };
    if (this.state === 'unsupported') onOutcome('skipped');
    else if (this.closing.signal.aborted) onOutcome('unreachable');
    else if (this.unsentBytes + sizeOf(message) > MAX_QUEUED_BYTES) onOutcome('queue-full');
    else {
      this.unsentBytes += sizeOf(message);
      if (this.queue.push(message) === 1) this.flush();
    }
    if (this.state === 'idle') this.pause.abort();
  }

  /** Ends the pause between two attempts, because the member is known to be back. */
  retryNow(): void {
    if (this.state === 'unsupported') this.state = 'connecting';
    this.pause.abort();
  }

  /** Sends the queue, and closes the connection. */
  async close(): Promise<void> {
    this.closing.abort();
    this.pause.abort();
    const { socket } = this;
    if (socket !== undefined) {
      this.flush(Infinity);
      this.sendPosition(socket);
      socket.close(1000);
      await untilAbort(this.running, timeLimit(CLOSE_TIMEOUT_MS));
      socket.terminate();
    }
    await this.running;
  }

  /** Breaks the connection, as a crash would. */
  destroy(): void {
    this.closing.abort();
    this.pause.abort();
    this.socket?.terminate();
  }

  private get members(): number {
    return this.deps.members?.() ?? 0;
  }

  /** In a large cluster, a link needs no connection while the member has confirmed all messages. */
  private get mayDisconnect(): boolean {
    return this.confirmedNumber === this.lastNumber && !isSmallCluster(this.members);
  }

  private async run(): Promise<void> {
    for (let retryMs = FIRST_RETRY_MS; !this.closing.signal.aborted;) {
      this.pause = new AbortController();
      if (this.mayDisconnect) {
        this.state = 'idle';
        await once(this.pause.signal, 'abort');
        this.state = 'connecting';
        continue;
      }
      // Limit only the first attempt, so that attempts to reach an offline member do not delay the other links.
      const limiter = this.state === 'connecting' ? this.deps.limiter : undefined;
      const opened = await (limiter?.run(() => this.open()) ?? this.open());
      if (typeof opened === 'string') {
        this.state = opened;
        retryMs = backoffDelay(retryMs, LAST_RETRY_MS);
      } else {
        const isQuiet = await this.serve(opened);
        retryMs = FIRST_RETRY_MS;
        if (isQuiet) continue;
      }
      this.dropQueue();
      const delayMs = this.state === 'unsupported' ? UNSUPPORTED_RETRY_MS : retryMs;
      const { signal } = this.pause;
      await sleep(delayMs, { signal, ref: false }).catch(() => undefined);
    }
    this.dropQueue();
  }

  private async open(): Promise<WebSocket | 'unreachable' | 'unsupported'> {
    // Scale the timeout, because a member may get connections from all others at once. A repeated handshake only costs more.
    const timeoutMs = scaledMs(CONNECT_TIMEOUT_MS, 400, this.members);
    const signal = anySignal(this.closing.signal, timeLimit(timeoutMs));
    let socket: WebSocket | undefined;
    let kind: PeerKind | undefined;
    try {
      const connection = await this.deps.connect(signal);
      const options = {
        createConnection: () => connection,
        perMessageDeflate: false,
        maxPayload: 1024,
      };
      socket = untraced(() => new WebSocket(`ws://${this.deps.address}${BUS_PATH}`, options));
      // Ignore errors, because each is followed by `close`.
      socket.on('error', () => undefined);
      socket.on('unexpected-response', (_request, response) => {
        kind = peerKindOf(response.statusCode, response.headers);
        socket?.terminate();
      });
      await once(socket, 'open', { signal });
      signal.throwIfAborted();
      return socket;
    } catch {
      socket?.terminate();
      return kind === 'go' ? 'unsupported' : 'unreachable';
    }
  }

  /** Resolves when the connection has closed, with whether this link has closed it for lack of messages. */
  private async serve(socket: WebSocket): Promise<boolean> {
    this.socket = socket;
    this.state = 'connected';
    this.sendPosition(socket);
    this.flush();

    let silentIntervals = 0;
    let quietIntervals = 0;
    let isQuiet = false;
    socket.on('pong', (position) => {
      silentIntervals = 0;
      this.confirmedNumber = Number(String(position));
    });
    const timer = setInterval(() => {
      silentIntervals += 1;
      if (silentIntervals > MAX_SILENT_INTERVALS) return socket.terminate();
      quietIntervals = this.mayDisconnect ? quietIntervals + 1 : 0;
      isQuiet ||= quietIntervals >= QUIET_INTERVALS;
      if (isQuiet) return socket.close(1000);
      // The pong repeats the position, after the member has read it.
      socket.ping(String(this.sendPosition(socket)));
    }, this.deps.pingIntervalMs ?? PING_INTERVAL_MS).unref();
    await new Promise((resolve) => socket.once('close', resolve));
    clearInterval(timer);
    this.socket = undefined;
    this.state = isQuiet ? 'connecting' : 'unreachable';
    return isQuiet;
  }

  /** @returns the position. It excludes the queue, whose messages the receiver would otherwise regard as lost. */
  private sendPosition(socket: WebSocket): number {
    const position = (this.queue[0]?.number ?? this.lastNumber + 1) - 1;
    socket.send(encodeFrame(['position', position, this.stream]));
    return position;
  }

  private flush(windowBytes: number = WINDOW_BYTES): void {
    const { socket, queue } = this;
    if (socket?.readyState !== WebSocket.OPEN) return;
    let count = 0;
    for (const message of queue) {
      if (this.writingBytes >= windowBytes) break;
      this.write(socket, message);
      count += 1;
    }
    queue.splice(0, count);
  }

  private write(socket: WebSocket, message: QueuedMessage): void {
    this.writingBytes += sizeOf(message);
    socket.send(encodeFrame(['message', message.number, message.topic, message.data]), (error) => {
      this.writingBytes -= sizeOf(message);
      this.settle(message, error ? 'unreachable' : 'sent');
      if (this.writingBytes === 0) this.flush();
    });
  }

  /** A message waits for one attempt only. Delivering it minutes later would be worse than losing it. */
  private dropQueue(): void {
    const outcome = this.state === 'unsupported' ? 'skipped' : 'unreachable';
    for (const message of this.queue.splice(0)) this.settle(message, outcome);
  }

  private settle(message: QueuedMessage, outcome: SendOutcome): void {
    this.unsentBytes -= sizeOf(message);
    message.onOutcome(outcome);
  }
}

function sizeOf({ data }: QueuedMessage): number {
  return data.length + BYTES_PER_ENTRY;
}
