/** Lets the adapter learn which controller and method a route that Nest registers belongs to. */
import { extendRouteConfig, ownRouteHandlers } from '../../compat/nest/route-metadata.js';

const ORIGIN = Symbol.for('@microcluster/nest/route-origin');

/** The controller class of a route and its method. */
export class RouteOrigin {
  constructor(
    readonly controller: object,
    readonly method: object,
  ) {}
}

/**
 * Notes the class in the route configuration of each of its handlers, which Nest passes on to Fastify.
 *
 * A handler inherited from a base class gets a copy of its own, as the base may be served elsewhere.
 */
export function identifyController(controller: object): void {
  const prototype: unknown = Reflect.get(controller, 'prototype');
  if (typeof prototype !== 'object' || prototype === null) return;
  for (const handler of ownRouteHandlers(prototype)) {
    extendRouteConfig(handler, { [ORIGIN]: new RouteOrigin(controller, handler) });
  }
}

/** Where the route with this configuration comes from; `undefined` when nobody placed its controller. */
export function routeOriginIn(config: object | undefined): RouteOrigin | undefined {
  const origin: unknown = config === undefined ? undefined : Reflect.get(config, ORIGIN);
  return origin instanceof RouteOrigin ? origin : undefined;
}
