/** The connections on which other members send their messages. Detects lost messages by their numbers. */
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { clearInterval, setInterval } from '@microcluster/dqlite/internal/timers';
import { WebSocketServer, type WebSocket } from 'ws';
import type { RequestPeer } from '../../http/access/request-context.js';
import type { CoreUpgrade } from '../../http/core-router/core-upgrades.js';
import {
  decodeFrame,
  MAX_FRAME_BYTES,
  MAX_SILENT_INTERVALS,
  PING_INTERVAL_MS,
  type Frame,
} from './frames.js';

const NORMAL_CLOSURE = 1000;

export interface InboundLinksDeps {
  readonly onMessage: (from: string, topic: string, data: Uint8Array) => void;
  readonly onGap: (from: string) => void;
}

/** What this member knows of one sender. It outlasts the connection. */
interface Sender {
  stream: string | undefined;
  lastNumber: number;
  connection: WebSocket | undefined;
}

export class InboundLinks {
  private readonly senders = new Map<string, Sender>();
  private readonly server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: MAX_FRAME_BYTES,
  });

  constructor(private readonly deps: InboundLinksDeps) {}

  /** Completes the handshake of a request that has passed the access checks. */
  accept({ request, socket, head, draining }: CoreUpgrade, peer: RequestPeer): void {
    this.server.handleUpgrade(request, socket, head, (opened) => {
      this.serve(opened, peer, draining);
    });
  }

  close(): void {
    for (const sender of this.senders.values()) this.disconnect(sender);
  }

  private serve(socket: WebSocket, { name }: RequestPeer, draining: AbortSignal): void {
    const sender = this.senders.get(name) ?? {
      stream: undefined,
      lastNumber: 0,
      connection: undefined,
    };
    this.senders.set(name, sender);
    // Only the newest connection delivers, which keeps the messages in order.
    if (sender.connection !== undefined) this.deps.onGap(name);
    this.disconnect(sender);
    sender.connection = socket;
    const isCurrent = (): boolean => sender.connection === socket;

    let silentIntervals = 0;
    const terminate = (): void => socket.terminate();
    const timer = setInterval(() => {
      silentIntervals += 1;
      if (silentIntervals > MAX_SILENT_INTERVALS) terminate();
    }, PING_INTERVAL_MS).unref();
    addAbortHandler(draining, terminate);
    socket.on('error', terminate);
    socket.on('message', (bytes: Buffer) => {
      silentIntervals = 0;
      if (!isCurrent()) return;
      try {
        this.receive(name, sender, decodeFrame(bytes));
      } catch {
        terminate();
      }
    });
    socket.on('close', (code) => {
      clearInterval(timer);
      removeAbortHandler(draining, terminate);
      if (!isCurrent()) return;
      sender.connection = undefined;
      // Report a gap now, because the sender may never return to report what it has sent.
      if (code !== NORMAL_CLOSURE && !draining.aborted) this.deps.onGap(name);
    });
    if (draining.aborted) terminate();
  }

  private receive(name: string, sender: Sender, frame: Frame): void {
    const [kind, number] = frame;
    if (frame[0] === 'position' && frame[2] !== sender.stream) {
      sender.stream = frame[2];
      sender.lastNumber = 0;
    }
    const expected = sender.lastNumber + (kind === 'message' ? 1 : 0);
    sender.lastNumber = number;
    if (number !== expected) this.deps.onGap(name);
    if (frame[0] === 'message') this.deps.onMessage(name, frame[2], frame[3]);
  }

  private disconnect(sender: Sender): void {
    sender.connection?.terminate();
    sender.connection = undefined;
  }
}
