/** The application's routes by listener. It detects conflicts at startup, and finds the other methods of a path. */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { AccessRule } from '../access/access-rule.js';
import { EVERY_PUBLIC_SERVER } from '../access/listener-names.js';
import type { CoreRouteDefinition } from '../core-router/core-route.js';

/** One registered route. */
export interface RegisteredRoute {
  readonly method: string;
  /** The path in the router's syntax, such as `/1.0/items/:id`. */
  readonly path: string;
  /** `Controller.method`, for error messages. */
  readonly handler: string;
  /** The version and other constraints that allow two routes to share a path. */
  readonly distinction: string;
  readonly rule: AccessRule;
  /** The declared server that placed the route on each listener, for error messages. */
  readonly serverByListener: ReadonlyMap<string, string>;
  /** Whether it responds without the envelope. */
  readonly rawResponse?: boolean;
  /** Whether Nest's default status of 201 is replaced with 200. */
  readonly impliesCreated?: boolean;
}

interface Entry extends RegisteredRoute {
  readonly shape: string;
  readonly matcher: RegExp;
}

/** All routes of the application's controllers. */
export class RouteRegistry {
  private readonly entries: Entry[] = [];

  /**
   * @throws MicroclusterError `ROUTE_CONFLICT` if another route matches the same requests, or `RESERVED_PATH` if the
   * path belongs to the Core API
   */
  add(route: RegisteredRoute): void {
    const isOnlyPublic = route.rule.listeners.every((name) => name === EVERY_PUBLIC_SERVER);
    if (!isOnlyPublic && (route.path === '/core' || route.path.startsWith('/core/'))) {
      const [server] = route.serverByListener.values();
      const about = { method: route.method, path: route.path, route: route.handler };
      throw server === undefined
        ? new MicroclusterError('RESERVED_PATH', about)
        : new MicroclusterError('SERVER_RESERVED_PATH', { ...about, server });
    }
    const shape = route.path.replace(/:[^/]+/g, ':');
    for (const other of this.entries) {
      const listener = sharedListener(route, other);
      if (
        listener !== undefined &&
        other.shape === shape &&
        other.method === route.method &&
        other.distinction === route.distinction
      ) {
        throw conflict(other, route, listener);
      }
    }
    this.entries.push({ ...route, shape, matcher: matcherOf(route.path) });
  }

  /**
   * The rule of a route on this listener that has the same path but a different method.
   *
   * @returns `undefined` if there is none, or if this method does have a handler that failed to match for another
   * reason, such as its version
   */
  ruleOfOtherMethod(method: string, path: string, listener: string): AccessRule | undefined {
    const found = this.entries.filter(
      (entry) => entry.rule.listeners.includes(listener) && entry.matcher.test(path),
    );
    return found.some((entry) => entry.method === method) ? undefined : found[0]?.rule;
  }

  /** The routes on this listener, in the order in which they were registered. */
  servedOn(listener: string): readonly RegisteredRoute[] {
    return this.entries.filter(({ rule }) => rule.listeners.includes(listener));
  }

  /** Whether any route on this listener matches this path, regardless of the method. */
  matches(path: string, listener: string): boolean {
    return this.entries.some(
      ({ rule, matcher }) => rule.listeners.includes(listener) && matcher.test(path),
    );
  }

  /** Whether a route for exactly this path exists on this listener. */
  hasPath(path: string, listener: string): boolean {
    return this.entries.some(
      (entry) => entry.path === path && entry.rule.listeners.includes(listener),
    );
  }
}

function conflict(first: RegisteredRoute, second: RegisteredRoute, listener: string) {
  const { method, path } = second;
  const servers = [first, second].map((route) => route.serverByListener.get(listener));
  const [firstServer, secondServer] = servers;
  return firstServer === undefined || secondServer === undefined
    ? new MicroclusterError('ROUTE_CONFLICT', {
        method,
        path,
        first: first.handler,
        second: second.handler,
        listener,
      })
    : new MicroclusterError('SERVER_ROUTE_CONFLICT', {
        method,
        path: path.replace(/^\//, ''),
        first: firstServer,
        second: secondServer,
        firstHandler: first.handler,
        secondHandler: second.handler,
      });
}

function sharedListener(a: RegisteredRoute, b: RegisteredRoute): string | undefined {
  return a.rule.listeners.find((name) => b.rule.listeners.includes(name));
}

/** A parameter matches one path segment, and a wildcard matches the rest of the path. */
function matcherOf(path: string): RegExp {
  const source = path
    .split('/')
    .map((part) => {
      if (part.includes('*')) return '.*';
      return part.includes(':') ? '[^/]+' : RegExp.escape(part);
    })
    .join('/');
  return new RegExp(`^${source}$`);
}

/** The routes of one listener. */
export interface ServedRoutes {
  readonly listener: string;
  readonly isPublic: boolean;
  /** Endpoints of the Core API. */
  readonly core: readonly CoreRouteDefinition[];
  /** The application's routes. They are known only after `app.init()`, and may be incomplete on a public server. */
  readonly routes: readonly RegisteredRoute[];
  /** Whether the listener serves this controller class. */
  readonly serves: (controller: object) => boolean;
}
