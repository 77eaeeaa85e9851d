/** Turns a controller's placement, from its decorators and the `servers` map, into constraints on its routes. */
import { RequestMethod, type Type } from '@nestjs/common';
import type { RouteOptions } from 'fastify';
import { hasHttpCode, requestMethodOf } from '../../compat/nest/route-metadata.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import {
  flagsOn,
  listenersOf,
  mergePlacements,
  placementOn,
  ruleOf,
  type Placement,
} from '../access/access-metadata.js';
import type { AccessRule } from '../access/access-rule.js';
import {
  identifyController,
  routeOriginIn,
  type RouteOrigin,
} from '../access/controller-identity.js';
import { EVERY_PUBLIC_SERVER } from '../access/listener-names.js';
import { HeadRoutes, methodsOf } from './head-routes.js';
import { LISTENER_CONSTRAINT, constrainRoute, isConstrained } from './listener-constraint.js';
import { UNPLACED_RULE, RouteAccess } from './route-access.js';
import { RouteRegistry } from './route-registry.js';
import { ServerPlacements, type ResolvedPlacement } from './server-placements.js';

/** Nest names each handler that it registers `Controller.method`. Other handlers have no such name. */
const NEST_HANDLER_NAME = /^[^.]+\.[^.]+$/;

/** Decides which listeners serve each of the application's routes. */
export class ControllerPlacements {
  readonly registry = new RouteRegistry();
  private readonly assigned = new Map<object, Placement>();
  readonly servers = new ServerPlacements();
  /** Routes without a controller, and routes of controllers that have no placement. */
  private readonly unplaced: { readonly url: string; readonly access: RouteAccess }[] = [];
  private readonly paths: { readonly prefix: string; readonly access: RouteAccess }[] = [];
  private readonly headRoutes = new HeadRoutes();

  /** Adds to the placement from the class's decorators. */
  assign(controller: object, placement: Placement): void {
    const merged = mergePlacements(this.assigned.get(controller) ?? {}, placement);
    this.assigned.set(controller, merged);
    this.placementOf(controller);
    identifyController(controller);
  }

  /** Places a controller on a registered server, in addition to the placement from its decorators. */
  assignServer(controller: object, server: string): void {
    this.servers.assign(controller, server);
    this.placementOf(controller);
    identifyController(controller);
  }

  /** @throws MicroclusterError `GATEWAY_UNPLACED` if no listener serves the gateway */
  ruleOfGateway(gateway: Type): AccessRule {
    const { placement, listeners } = this.placementOf(gateway);
    if (listeners.length > 0) return ruleOf(listeners, placement, flagsOn(undefined, gateway));
    if (this.servers.publicServers.length > 0) return UNPLACED_RULE;
    throw new MicroclusterError('GATEWAY_UNPLACED', { gateway: gateway.name });
  }

  /** Places the routes under `prefix` that have no controller, including those that are already registered. */
  assignPath(prefix: string, placement: Placement): void {
    const access = new RouteAccess(ruleOf(listenersOf(prefix, placement), placement, {}));
    this.paths.push({ prefix, access });
    for (const route of this.unplaced) {
      if (route.url.startsWith(prefix)) route.access.rule = access.rule;
    }
  }

  /** Whether a listener serves this controller class. */
  serves(controller: object, listener: string): boolean {
    const { listeners } = this.placementOf(controller);
    return (listeners.length === 0 ? this.servers.publicServers : listeners).includes(listener);
  }

  /**
   * Assigns listeners to a route before it is added to the router. A route without a placement is served on the public
   * servers, and is unreachable if there are none.
   *
   * @throws MicroclusterError if no listener serves a controller, or if the route conflicts with another
   */
  place(options: RouteOptions): void {
    if (isConstrained(options)) return;
    const origin = routeOriginIn(options.config);
    if (origin !== undefined) {
      this.placeController(options, origin);
      return;
    }
    const path = this.paths.find(({ prefix }) => options.url.startsWith(prefix));
    if (path === undefined && NEST_HANDLER_NAME.test(options.handler.name)) {
      this.requirePublicServer(options);
    }
    const access = new RouteAccess(path?.access.rule);
    this.unplaced.push({ url: options.url, access });
    constrainRoute(options, access);
  }

  /**
   * The routes without a controller that no listener serves, such as a documentation page when there is no public
   * server. The CORS preflight route, which is registered for all paths, is excluded.
   */
  unplacedRoutes(): readonly string[] {
    if (this.servers.publicServers.length > 0) return [];
    const routes = this.unplaced.filter(({ url, access }) => url !== '*' && access.isUnplaced);
    return [...new Set(routes.map(({ url }) => url))];
  }

  private placeController(options: RouteOptions, origin: RouteOrigin): void {
    const { controller, method } = origin;
    const { placement, listeners, serverByListener } = this.placementOf(controller);
    const flags = flagsOn(controller, method);
    const handler = options.handler.name;
    const isOnPublicServers = listeners.length === 0;
    if (isOnPublicServers) this.requirePublicServer(options);
    const rule = ruleOf(isOnPublicServers ? [EVERY_PUBLIC_SERVER] : listeners, placement, flags);
    const rawResponse = isOnPublicServers || flags.rawResponse === true;
    const impliesCreated = !rawResponse && isPlainPost(method);
    const distinction = JSON.stringify({ ...options.constraints, [LISTENER_CONSTRAINT]: null });
    const access = new RouteAccess(rule, rawResponse, impliesCreated);
    constrainRoute(options, access);
    if (this.headRoutes.isImplied(options, method, access, distinction)) return;
    for (const name of methodsOf(options)) {
      this.registry.add({
        method: name,
        path: options.url,
        handler,
        distinction,
        rule,
        serverByListener,
        rawResponse,
        impliesCreated,
      });
    }
  }

  private requirePublicServer(options: RouteOptions): void {
    if (this.servers.publicServers.length > 0) return;
    throw new MicroclusterError('CONTROLLER_UNPLACED', {
      route: `${options.handler.name} (${methodsOf(options).join(', ')} ${options.url})`,
    });
  }

  /** The placement of a controller or a gateway, from all sources. */
  placementOf(controller: object): ResolvedPlacement {
    const decorated = mergePlacements(placementOn(controller), this.assigned.get(controller) ?? {});
    return this.servers.resolve(controller, decorated);
  }
}

/** Whether the method is a POST without `@HttpCode()`, for which Nest responds 201 and the framework 200. */
function isPlainPost(method: object): boolean {
  return requestMethodOf(method) === RequestMethod.POST && !hasHttpCode(method);
}
