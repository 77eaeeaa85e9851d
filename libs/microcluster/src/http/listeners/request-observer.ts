/** Reports completed requests to an observer, identified by their route pattern. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { performance } from '@microcluster/dqlite/internal/timers';
import { ListenerRequest } from './listener-identity.js';

/** A request that also records the route that it matched. */
export class RoutedRequest extends ListenerRequest {
  /** The route pattern. */
  route: string | undefined;
  /** On the `performance.now()` clock. */
  startedAt = Infinity;
  /** The route's cached settings. Fastify would rebuild them on each access. */
  routeSettings: object | undefined;
  /**
   * Called when the response is complete. The connection tracking calls it, which saves an event listener per request.
   */
  onComplete: (() => void) | undefined;
}

/** A completed request. */
export interface FinishedRequest {
  /** The name of the listener that received it. */
  readonly listener: string;
  /** The method, exactly as the client sent it. */
  readonly method: string;
  /** The route pattern, such as `/1.0/items/:id`, or `unmatched`. Never the path that the client sent. */
  readonly route: string;
  /** The HTTP status, or `undefined` if the client disconnected before the response was complete. */
  readonly status: number | undefined;
  readonly durationMs: number;
}

/** Called synchronously after each request. It must be fast and must not throw. */
export type RequestObserver = (finished: FinishedRequest) => void;

const NO_ROUTE = 'unmatched';

/** Calls `observer` once, when the response is complete. */
export function observeRequest(
  request: IncomingMessage,
  response: ServerResponse,
  listener: string,
  observer: RequestObserver,
): void {
  const startedAt = performance.now();
  const report = (): void => {
    observer({
      listener,
      method: request.method ?? '',
      route: routeOf(request),
      status: response.writableFinished ? response.statusCode : undefined,
      durationMs: performance.now() - startedAt,
    });
  };
  if (request instanceof RoutedRequest) {
    request.startedAt = startedAt;
    request.onComplete = report;
  } else response.on('close', report);
}

/** Such as `POST /orders/:id`. It contains no text of the client, because Node accepts only known methods. */
export function routeLabel(request: IncomingMessage): string {
  return `${request.method} ${routeOf(request)}`;
}

/** Whether requests with this method are meant only to read (RFC 9110, 9.2.1). */
export function isSafeMethod(method: string | undefined): boolean {
  return method === 'GET' || method === 'HEAD' || method === 'OPTIONS';
}

function routeOf(request: IncomingMessage): string {
  return (request instanceof RoutedRequest ? request.route : undefined) ?? NO_ROUTE;
}

/** Records the route pattern that a request matched. */
export function recordRoute(request: IncomingMessage, pattern: string): void {
  if (request instanceof RoutedRequest) request.route = pattern;
}
