/** The Core API's WebSocket endpoints. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { RequestContext } from '../access/request-context.js';
import type { RequestTarget } from '../listeners/request-target.js';

/** An upgrade that has passed all access checks of a GET request to the same path. */
export interface CoreUpgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  /** Bytes that have already been read from the socket. */
  readonly head: Buffer;
  readonly query: URLSearchParams;
  readonly context: RequestContext;
  /** Aborts when the request's listener starts to close. */
  readonly draining: AbortSignal;
}

/** Takes ownership of the socket. If it throws, the client receives the error as an HTTP response. */
export type OnCoreUpgrade = (upgrade: CoreUpgrade) => void;

/** The WebSocket handlers, by path. */
export class CoreUpgrades {
  private readonly handlers = new Map<string, OnCoreUpgrade>();

  add(path: string, handler: OnCoreUpgrade): void {
    this.handlers.set(path, handler);
  }

  /** The handler for this upgrade, or `undefined` if it should be served as an ordinary request. */
  find(request: IncomingMessage, target: RequestTarget): OnCoreUpgrade | undefined {
    const isWebSocket = request.headers.upgrade?.toLowerCase() === 'websocket';
    return request.method === 'GET' && isWebSocket ? this.handlers.get(target.path) : undefined;
  }
}
