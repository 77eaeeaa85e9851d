/** An HTTP connection to a daemon that carries one request at a time; undici is loaded on first use. */
import type { Socket } from 'node:net';
import { inRootContext } from '@microcluster/dqlite/root-context';
import type { Client, Dispatcher } from 'undici';
import { toError } from '../errors/causes.js';
import type { Endpoint } from './endpoint.js';

/** An idle connection is closed after this time, milliseconds: heartbeats, which keep it in use, come more often. */
const IDLE_MS = 30_000;

/** What can be said about a connection. */
export interface LineOptions {
  /** Larger replies are cut off; -1 for no limit. */
  readonly maxReplyBytes: number;
  /** Whether further requests may follow on the same connection. */
  readonly staysOpen: boolean;
}

type LineRequest = Dispatcher.RequestOptions & { readonly signal: AbortSignal };

/** It connects with the first request, and anew with a later one when the other side has closed it meanwhile. */
export class Line {
  /** Whether the latest request has opened the connection that it went over. */
  isFresh = false;
  /** Whether a connection was ever established. Until then, the other side has received nothing. */
  hasConnected = false;

  private constructor(
    private readonly client: Client,
    private readonly limit: { signal: AbortSignal },
  ) {}

  static async to(endpoint: Endpoint, options: LineOptions): Promise<Line> {
    const { Client } = await import('undici');
    const limit = { signal: AbortSignal.abort() };
    const client = new Client('http://daemon', {
      connect: (_options, callback) => {
        line.isFresh = true;
        // A kept connection serves later requests too.
        void inRootContext(() =>
          handOver(endpoint, limit.signal, (...outcome) => {
            line.hasConnected ||= outcome[0] === null;
            callback(...outcome);
          }),
        );
      },
      pipelining: options.staysOpen ? 1 : 0,
      keepAliveTimeout: IDLE_MS,
      keepAliveMaxTimeout: IDLE_MS,
      // The deadline of a call covers all of it.
      headersTimeout: 0,
      bodyTimeout: 0,
      maxResponseSize: options.maxReplyBytes,
    });
    const line: Line = new Line(client, limit);
    return line;
  }

  async request(request: LineRequest): Promise<Dispatcher.ResponseData> {
    this.isFresh = false;
    this.limit.signal = request.signal;
    return this.client.request(request);
  }

  /** Ends the connection, and a request under way with it. */
  destroy(): void {
    this.client.destroy().catch(() => undefined);
  }
}

/** The connection that stays open to one daemon between calls; calls at the same time have others of their own. */
export class KeptLine {
  private idle: Line | undefined;
  private isClosed = false;

  /** The idle connection, which is the caller's until it gives it back; `undefined` when there is none. */
  take(): Line | undefined {
    const line = this.idle;
    this.idle = undefined;
    return line;
  }

  /** Keeps a connection whose last reply was read to its end. */
  giveBack(line: Line): void {
    if (this.isClosed || this.idle !== undefined) line.destroy();
    else this.idle = line;
  }

  /** Ends the connection, now or when the call that uses it is over. */
  close(): void {
    this.isClosed = true;
    this.take()?.destroy();
  }
}

/** Gives undici a socket, or the error that prevented it. */
export async function handOver(
  endpoint: Endpoint,
  signal: AbortSignal,
  callback: (...outcome: [error: Error, socket: null] | [error: null, socket: Socket]) => void,
): Promise<void> {
  let socket: Socket;
  try {
    socket = await endpoint.connect(signal);
  } catch (error) {
    callback(toError(error), null);
    return;
  }
  callback(null, socket);
}
