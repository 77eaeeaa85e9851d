/** The connection that carries this member's messages to one other member. It reconnects until it is closed. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { clearInterval, setInterval, sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { WebSocket } from 'ws';
import { BUS_PATH, encodeFrame, MAX_SILENT_INTERVALS, PING_INTERVAL_MS } from './frames.js';

/** Messages beyond this many unsent bytes are dropped. */
export const MAX_QUEUED_BYTES = 16 * 1024 * 1024;
/** The assumed memory overhead of a queued message, so that tiny messages are bounded too. */
const BYTES_PER_ENTRY = 256;
const CONNECT_TIMEOUT_MS = 5_000;
const CLOSE_TIMEOUT_MS = 1_000;
const FIRST_RETRY_MS = 100;
const LAST_RETRY_MS = 2_000;
/** A Go member or an earlier release has no bus, and gets one only with an upgrade. */
const UNSUPPORTED_RETRY_MS = 60_000;

/** `connecting` lasts until the first attempt ends. `unsupported` means that the member has no bus. */
export type LinkState = 'connecting' | 'connected' | 'unreachable' | 'unsupported';

export interface OutboundLinkDeps {
  readonly address: string;
  /** Opens an authenticated connection to the member. */
  readonly connect: (signal: AbortSignal) => Promise<Socket>;
  readonly onDropped: (count: number) => void;
}

export class OutboundLink {
  state: LinkState = 'connecting';
  private readonly stream = randomUUID();
  /** The number of the last message. A dropped message has a number too, so that the receiver notices the loss. */
  private lastNumber = 0;
  private socket: WebSocket | undefined;
  /** The messages that wait for the next connection attempt, and the number before the first of them. */
  private queue: { readonly after: number; readonly frames: Uint8Array[] } | undefined;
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

  send(topic: string, data: Uint8Array): void {
    this.lastNumber += 1;
    if (this.state === 'unsupported') return;
    if (this.unsentBytes + data.length > MAX_QUEUED_BYTES) {
      this.deps.onDropped(1);
      return;
    }
    const frame = encodeFrame(['message', this.lastNumber, topic, data]);
    this.unsentBytes += frame.length + BYTES_PER_ENTRY;
    if (this.socket !== undefined) this.write(this.socket, frame);
    else (this.queue ??= { after: this.lastNumber - 1, frames: [] }).frames.push(frame);
  }

  /** Ends the pause between two attempts, because the member is known to be back. */
  retryNow(): void {
    if (this.state === 'unsupported') this.state = 'connecting';
    this.pause.abort();
  }

  /** Sends what the connection has buffered, and closes it. */
  async close(): Promise<void> {
    this.closing.abort();
    this.pause.abort();
    const { socket } = this;
    if (socket !== undefined) {
      socket.send(encodeFrame(['position', this.lastNumber, this.stream]));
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

  private async run(): Promise<void> {
    for (let retryMs = FIRST_RETRY_MS; !this.closing.signal.aborted;) {
      this.pause = new AbortController();
      const opened = await this.open();
      if (typeof opened === 'string') {
        this.state = opened;
        this.dropQueue();
        retryMs = Math.min(2 * retryMs, LAST_RETRY_MS);
      } else {
        await this.serve(opened);
        retryMs = FIRST_RETRY_MS;
      }
      const delayMs = this.state === 'unsupported' ? UNSUPPORTED_RETRY_MS : retryMs;
      const { signal } = this.pause;
      await sleep(delayMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  private async open(): Promise<WebSocket | 'unreachable' | 'unsupported'> {
    const signal = AbortSignal.any([this.closing.signal, timeLimit(CONNECT_TIMEOUT_MS)]);
    let socket: WebSocket | undefined;
    let status: number | undefined;
    try {
      const connection = await this.deps.connect(signal);
      socket = new WebSocket(`ws://${this.deps.address}${BUS_PATH}`, {
        createConnection: () => connection,
        perMessageDeflate: false,
        maxPayload: 1024,
      });
      // Every error is followed by `close`.
      socket.on('error', () => undefined);
      socket.on('unexpected-response', (_request, response) => {
        status = response.statusCode;
        socket?.terminate();
      });
      await once(socket, 'open', { signal });
      signal.throwIfAborted();
      return socket;
    } catch {
      socket?.terminate();
      return status === 404 ? 'unsupported' : 'unreachable';
    }
  }

  /** Resolves when the connection has closed. */
  private async serve(socket: WebSocket): Promise<void> {
    const { after = this.lastNumber, frames = [] } = this.queue ?? {};
    this.queue = undefined;
    this.socket = socket;
    this.state = 'connected';
    socket.send(encodeFrame(['position', after, this.stream]));
    for (const frame of frames) this.write(socket, frame);

    let silentIntervals = 0;
    socket.on('pong', () => (silentIntervals = 0));
    const timer = setInterval(() => {
      silentIntervals += 1;
      if (silentIntervals > MAX_SILENT_INTERVALS) return socket.terminate();
      socket.send(encodeFrame(['position', this.lastNumber, this.stream]));
      socket.ping();
    }, PING_INTERVAL_MS).unref();
    await new Promise((resolve) => socket.once('close', resolve));
    clearInterval(timer);
    this.socket = undefined;
    this.state = 'unreachable';
  }

  private write(socket: WebSocket, frame: Uint8Array): void {
    socket.send(frame, (error) => {
      this.unsentBytes -= frame.length + BYTES_PER_ENTRY;
      if (error) this.deps.onDropped(1);
    });
  }

  /** A message waits for one attempt only. Delivering it minutes later would be worse than losing it. */
  private dropQueue(): void {
    const frames = this.queue?.frames ?? [];
    this.queue = undefined;
    for (const frame of frames) this.unsentBytes -= frame.length + BYTES_PER_ENTRY;
    if (this.state !== 'unsupported') this.deps.onDropped(frames.length);
  }
}
