/** Tells an observer of requests that are over, by the pattern of their route. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { performance } from '@microcluster/dqlite/timers';
import { ListenerRequest } from './listener-identity.js';

/** A request that also remembers the route that it has found. */
export class RoutedRequest extends ListenerRequest {
  /** Its pattern. */
  route: string | undefined;
  /** What the application's router knows about it: Fastify works the settings of a route out each time it is asked. */
  routeSettings: object | undefined;
  /** Called once its response is over, by its connection, which waits for that anyway. */
  onceOver: (() => void) | undefined;
}

/** One request that is over. */
export interface FinishedRequest {
  /** Name of the listener that it came in on. */
  readonly listener: string;
  /** As the client sent it. */
  readonly method: string;
  /** Pattern of the route, such as `/1.0/items/:id`, never what the client sent; `unmatched` without a route. */
  readonly route: string;
  /** HTTP status; `undefined` when the client went away before the end of the answer. */
  readonly status: number | undefined;
  readonly durationMs: number;
}

/** Called between two requests: must be quick, and must not throw. */
export type RequestObserver = (finished: FinishedRequest) => void;

const NO_ROUTE = 'unmatched';

/** Observes a request of a listener; its observer hears of it once, when the response is over. */
export function observeRequest(
  request: IncomingMessage,
  response: ServerResponse,
  listener: string,
  observer: RequestObserver,
): void {
  const startedAt = performance.now();
  const tell = (): void => {
    observer({
      listener,
      method: request.method ?? '',
      route: (request instanceof RoutedRequest ? request.route : undefined) ?? NO_ROUTE,
      status: response.writableFinished ? response.statusCode : undefined,
      durationMs: performance.now() - startedAt,
    });
  };
  if (request instanceof RoutedRequest) request.onceOver = tell;
  else response.on('close', tell);
}

/** Says which route a request has found. */
export function noteRoute(request: IncomingMessage, pattern: string): void {
  if (request instanceof RoutedRequest) request.route = pattern;
}
