/** Lets the adapter find the controller and method of each route that Nest registers. */
import { extendRouteConfig, ownRouteHandlers } from '../../compat/nest/route-metadata.js';

const ORIGIN = Symbol.for('@microcluster/nest/route-origin');

/** The controller class and method of a route. */
export class RouteOrigin {
  constructor(
    readonly controller: object,
    readonly method: object,
  ) {}
}

/**
 * Records the class in the route configuration of each of its handlers, which Nest passes to Fastify.
 *
 * An inherited handler is copied to the class first, because the base class may be served on other listeners.
 */
export function identifyController(controller: object): void {
  const prototype: unknown = Reflect.get(controller, 'prototype');
  if (typeof prototype !== 'object' || prototype === null) return;
  for (const handler of ownRouteHandlers(prototype)) {
    extendRouteConfig(handler, { [ORIGIN]: new RouteOrigin(controller, handler) });
  }
}

/** The origin of the route with this configuration, or `undefined` if its controller has no placement. */
export function routeOriginIn(config: object | undefined): RouteOrigin | undefined {
  const origin: unknown = config === undefined ? undefined : Reflect.get(config, ORIGIN);
  return origin instanceof RouteOrigin ? origin : undefined;
}
