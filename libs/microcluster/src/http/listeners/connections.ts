/** Tracks the connections of one listener, and drains them when it closes. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import {
  isApplicationEventStream,
  isApplicationWebSocket,
  outlastsDrain,
} from './long-lived-requests.js';
import { RoutedRequest } from './request-observer.js';

/** The WebSocket close frame with status 1001, "going away" (RFC 6455, 5.5.1 and 7.4.1). */
const GOING_AWAY = Buffer.from([0x88, 0x02, 0x03, 0xe9]);

/**
 * A drain keeps an unused connection open until it is this old, in milliseconds. Its first request may be in transit.
 */
const FIRST_REQUEST_MS = 5_000;

interface Connection {
  /** The accepted TCP or Unix socket. */
  readonly raw: Socket;
  /** The responses in progress. */
  readonly responses: Set<ServerResponse>;
  /** Whether the connection has switched to a protocol other than HTTP. */
  upgraded: boolean;
  /** Set if the connection carries one of the application's WebSockets. The framework's WebSockets close themselves. */
  webSocket?: Duplex;
  /** Whether the connection has received a request. */
  used: boolean;
  /** Whether it closes after its current responses. */
  draining: boolean;
  /** When it was accepted, in milliseconds on a monotonic clock. */
  readonly since: number;
}

/** Holds every accepted socket until it closes. Node's own list omits upgraded sockets. */
export class Connections {
  private readonly all = new Map<Socket, Connection>();
  private readonly byStream = new WeakMap<Duplex, Connection>();
  /** Ends the wait of a drain. `undefined` if no drain is waiting. */
  private stopWaiting: (() => void) | undefined;
  /** The deadline of that wait, in milliseconds on a monotonic clock. */
  private deadline = Infinity;
  private deadlineTimer: NodeJS.Timeout | undefined;

  get size(): number {
    return this.all.size;
  }

  /** The requests whose responses are not complete. */
  requests(): RoutedRequest[] {
    const requests: RoutedRequest[] = [];
    for (const { responses } of this.all.values()) {
      for (const { req } of responses) if (req instanceof RoutedRequest) requests.push(req);
    }
    return requests;
  }

  /** Tracks an accepted socket. */
  add(raw: Socket): void {
    const connection: Connection = {
      raw,
      responses: new Set(),
      upgraded: false,
      used: false,
      draining: false,
      since: performance.now(),
    };
    this.all.set(raw, connection);
    this.byStream.set(raw, connection);
    raw.once('close', () => {
      this.forget(raw);
    });
  }

  /** Records that the TLS socket `stream` carries the requests of `raw`. */
  wrap(raw: Socket, stream: Duplex): void {
    const connection = this.all.get(raw);
    if (connection !== undefined) this.byStream.set(stream, connection);
  }

  /** The accepted socket that carries `request`. */
  socketOf(request: IncomingMessage): Socket | undefined {
    return this.byStream.get(request.socket)?.raw;
  }

  /** Stops tracking a socket that has closed, or that another process has taken over. */
  forget(raw: Socket): void {
    this.all.delete(raw);
    if (this.all.size === 0) this.stopWaiting?.();
  }

  /**
   * Tracks a request until its response is complete.
   *
   * @returns the request's accepted socket, or `undefined` if it does not belong to this listener
   */
  begin(request: IncomingMessage, response: ServerResponse): Socket | undefined {
    const connection = this.byStream.get(request.socket);
    if (connection === undefined) return undefined;
    connection.used = true;
    connection.responses.add(response);
    // Node emits `close` once for every response, right after `finish` if the response completed.
    response.on('close', () => {
      connection.responses.delete(response);
      if (request instanceof RoutedRequest) request.onComplete?.();
      if (connection.draining && connection.responses.size === 0 && !connection.upgraded) {
        // The response either had `Connection: close`, or sent its headers before the drain began.
        endSoon(connection.raw);
      }
    });
    return connection.raw;
  }

  /**
   * Records that a connection no longer carries HTTP.
   *
   * @returns the same as {@link begin}
   */
  upgrade(request: IncomingMessage, stream: Duplex): Socket | undefined {
    const connection = this.byStream.get(stream);
    if (connection === undefined) return undefined;
    connection.upgraded = true;
    if (isApplicationWebSocket(request)) connection.webSocket = stream;
    return connection.raw;
  }

  /**
   * Lets in-flight requests finish and closes all other connections. A new connection first gets time to send its first
   * request. Connections that are still open at the deadline are destroyed. {@link shortenDrain} can move the deadline
   * earlier.
   *
   * @param deadlineMs how long to wait, in milliseconds. With 0, all connections are destroyed immediately.
   * @returns the number of connections that were destroyed
   */
  async drain(deadlineMs: number): Promise<number> {
    for (const connection of this.all.values()) beginDrain(connection, deadlineMs);
    if (deadlineMs > 0) await this.empty(deadlineMs);
    const destroyed = this.all.size;
    for (const { raw } of this.all.values()) raw.destroy();
    return destroyed;
  }

  /** Like {@link drain}, for the connections that match. */
  async drainSome(matches: (raw: Socket) => boolean, deadlineMs: number): Promise<void> {
    const chosen = [...this.all.values()].filter(({ raw }) => matches(raw));
    const closed = chosen.map(({ raw }) => new Promise((resolve) => raw.once('close', resolve)));
    for (const connection of chosen) beginDrain(connection, deadlineMs);
    await untilAbort(Promise.all(closed), timeLimit(deadlineMs));
    for (const { raw } of chosen) if (this.all.has(raw)) raw.destroy();
  }

  /** Makes a drain in progress end within `deadlineMs` milliseconds. It never extends the deadline. */
  shortenDrain(deadlineMs: number): void {
    const deadline = performance.now() + deadlineMs;
    if (this.stopWaiting === undefined || deadline >= this.deadline) return;
    this.deadline = deadline;
    clearTimeout(this.deadlineTimer);
    if (deadlineMs <= 0) this.stopWaiting();
    else this.deadlineTimer = setTimeout(this.stopWaiting, deadlineMs);
  }

  /**
   * Waits for the requests that are in flight now, and destroys the connections of any that exceed the timeout. It does
   * not wait for later requests, for event streams, or for requests that are exempt from draining.
   *
   * @param timeoutMs how long to wait, in milliseconds. With 0, it does nothing.
   * @returns the number of connections that were destroyed
   */
  async waitForRequests(timeoutMs: number): Promise<number> {
    const unfinished = this.awaitedRequests();
    if (timeoutMs === 0 || unfinished.size === 0) return 0;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, timeoutMs);
      for (const response of unfinished.keys()) {
        const end = () => {
          if (!unfinished.delete(response) || unfinished.size > 0) return;
          clearTimeout(timer);
          resolve();
        };
        response.once('finish', end);
        response.once('close', end);
      }
    });
    const late = new Set(unfinished.values());
    for (const raw of late) raw.destroy();
    return late.size;
  }

  /** The in-flight responses that a drain waits for, with their sockets. */
  private awaitedRequests(): Map<ServerResponse, Socket> {
    const awaited = new Map<ServerResponse, Socket>();
    for (const { raw, responses } of this.all.values()) {
      for (const response of responses) {
        if (!outlastsDrain(response)) awaited.set(response, raw);
      }
    }
    return awaited;
  }

  private async empty(deadlineMs: number): Promise<void> {
    if (this.all.size === 0) return;
    await new Promise<void>((resolve) => {
      this.stopWaiting = resolve;
      this.shortenDrain(deadlineMs);
    });
    clearTimeout(this.deadlineTimer);
    this.stopWaiting = undefined;
  }
}

/** Closes the connection if it is idle, and otherwise asks its client to leave. */
function beginDrain(connection: Connection, deadlineMs: number): void {
  connection.draining = true;
  if (deadlineMs > 0) connection.webSocket?.write(GOING_AWAY);
  if (connection.responses.size === 0 && !connection.upgraded) {
    if (deadlineMs > 0) closeIdle(connection);
    else connection.raw.destroy();
  }
  for (const response of connection.responses) {
    if (!response.headersSent) response.setHeader('Connection', 'close');
    // End an event stream. The client will reconnect, to another member if necessary.
    else if (isApplicationEventStream(response)) response.socket?.destroySoon();
  }
}

/** Closes an idle connection. A new connection first gets time to send its first request. */
function closeIdle(connection: Connection): void {
  const { raw, used, since } = connection;
  const graceMs = used ? 0 : since + FIRST_REQUEST_MS - performance.now();
  if (graceMs <= 0) {
    raw.destroy();
    return;
  }
  const timer = setTimeout(() => {
    if (!connection.used && !connection.upgraded) raw.destroy();
  }, graceMs);
  raw.once('close', () => clearTimeout(timer));
}

/** Closes the socket after its pending writes have been flushed. */
function endSoon(socket: Socket): void {
  setImmediate(() => {
    if (!socket.destroyed) socket.destroySoon();
  });
}
