/** The adapter's settings for one application route: its listeners, its allowed callers and its response format. */
import type { IncomingMessage } from 'node:http';
import type { FastifyRequest } from 'fastify';
import { CLOSED_RULE, type AccessRule } from '../access/access-rule.js';
import { EVERY_PUBLIC_SERVER } from '../access/listener-names.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { RoutedRequest } from '../listeners/request-observer.js';

/** The rule of a route without a placement. The public servers serve it, as any Nest application would. */
export const UNPLACED_RULE: AccessRule = {
  ...CLOSED_RULE,
  listeners: [EVERY_PUBLIC_SERVER],
  allowUntrusted: true,
};

/**
 * The access rule and response settings of one route. The same object is both the route's constraint and part of its
 * configuration, so that a route can still be placed after it has been added to the router.
 */
export class RouteAccess {
  constructor(
    public rule: AccessRule = UNPLACED_RULE,
    /** Send the handler's result without the envelope. */
    readonly rawResponse: boolean = true,
    /** The status 201 comes from Nest's default for POST, and not from the handler. */
    readonly impliesCreated: boolean = false,
  ) {}

  /** Whether the route has no placement. */
  get isUnplaced(): boolean {
    return this.rule === UNPLACED_RULE;
  }
}

/** The key of the settings in the route's configuration. */
export const ROUTE_ACCESS = Symbol.for('@microcluster/nest/route-access');

/** The settings of a request's route, or `undefined` if it matched no route. */
export function routeAccessOf(request: FastifyRequest): RouteAccess | undefined {
  const recorded = recordedAccessOf(request.raw);
  // A handler may have called `reply.callNotFound()`, after which the recorded route no longer applies.
  if (recorded !== undefined && !request.is404) return recorded;
  return routeAccessIn(request.routeOptions.config);
}

/** The route settings of requests that no listener has parsed, such as injected ones. */
const accessByRequest = new WeakMap<IncomingMessage, RouteAccess>();

/** The settings of a request's route, for middleware, which has only Node's request. Available after routing. */
export function recordedAccessOf(request: IncomingMessage): RouteAccess | undefined {
  if (!(request instanceof RoutedRequest)) return accessByRequest.get(request);
  const recorded = request.routeSettings;
  return recorded instanceof RouteAccess ? recorded : undefined;
}

/** The settings in a route's configuration. */
export function routeAccessIn(config: object | undefined): RouteAccess | undefined {
  const value: unknown = config === undefined ? undefined : Reflect.get(config, ROUTE_ACCESS);
  return value instanceof RouteAccess ? value : undefined;
}

/**
 * Records the matched route on the request.
 *
 * @returns the route's settings
 */
export function recordMatchedRoute(request: FastifyRequest): RouteAccess | undefined {
  const { raw } = request;
  const { url, config } = request.routeOptions;
  const access = routeAccessIn(config);
  if (raw instanceof RoutedRequest) {
    raw.routeSettings = access;
    if (url !== undefined) raw.route = url;
  } else if (access !== undefined) accessByRequest.set(raw, access);
  return access;
}

/** The name of the public server that received a request, or `undefined` for a cluster listener. */
export function publicServerOf(request: FastifyRequest): string | undefined {
  const listener = listenerOf(request.raw);
  return listener?.isPublic === true ? listener.name : undefined;
}

/** The access rule of a request's route. Without a route, it is the rule that allows nothing. */
export function ruleOfRequest(request: FastifyRequest): AccessRule {
  return routeAccessOf(request)?.rule ?? CLOSED_RULE;
}
