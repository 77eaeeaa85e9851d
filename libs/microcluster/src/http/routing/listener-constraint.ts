/** The Fastify route constraint that makes a route exist only on its own listeners. */
import type { IncomingMessage } from 'node:http';
import type { RouteOptions } from 'fastify';
import {
  requireMask,
  withMaskStrategy,
  type MaskStore,
  type MaskStrategy,
  type RouterConstraints,
} from '../../compat/fastify/constraint-store.js';
import { EVERY_PUBLIC_SERVER } from '../access/listener-names.js';
import { listenerOf, type ListenerIdentity } from '../listeners/listener-identity.js';
import { ROUTE_ACCESS, RouteAccess } from './route-access.js';

/** The key of the constraint in the route options. */
export const LISTENER_CONSTRAINT = 'listener';

/** The constraint value of a request without a listener. It is not a valid listener name, so it matches no route. */
const NO_LISTENER = { name: '\0' };

/**
 * The handlers of one path, as bits of a mask. Several handlers can share a listener, such as the versions of a route.
 */
class ListenerStore implements MaskStore {
  private readonly routes: { readonly access: RouteAccess; readonly mask: number }[] = [];
  private readonly masks = new Map<string, number>();

  /** The router passes a listener when it routes a request, and a route's constraint while it builds its tables. */
  get(listener: unknown): number | null {
    if (listener instanceof RouteAccess || !isNamed(listener)) return null;
    const known = this.masks.get(listener.name);
    if (known !== undefined) return known;
    let mask = 0;
    for (const { access, mask: routeMask } of this.routes) {
      if (isServedBy(access.rule.listeners, listener)) mask |= routeMask;
    }
    this.masks.set(listener.name, mask);
    return mask;
  }

  set(access: unknown, mask: number): void {
    requireMask(mask);
    if (access instanceof RouteAccess) this.routes.push({ access, mask });
  }
}

/** Whether a rule's `listeners` include this listener. */
export function isServedBy(
  listeners: readonly string[],
  { name, isPublic }: Pick<ListenerIdentity, 'name' | 'isPublic'>,
): boolean {
  return listeners.includes(name) || (isPublic === true && listeners.includes(EVERY_PUBLIC_SERVER));
}

/**
 * The constraint strategy. It derives a listener for every request, and the router then considers only routes that have
 * the constraint. A route without a listener therefore never matches.
 */
const listenerConstraint: MaskStrategy = {
  name: LISTENER_CONSTRAINT,
  mustMatchWhenDerived: true,
  storage: () => new ListenerStore(),
  deriveConstraint: (request: IncomingMessage) => listenerOf(request) ?? NO_LISTENER,
  validate(value: unknown): void {
    if (!(value instanceof RouteAccess)) {
      throw new TypeError('Only the adapter may set the listener constraint of a route');
    }
  },
};

/** Adds the listener constraint to the constraints in the user's router options. */
export function withListenerConstraint(
  constraints: RouterConstraints | undefined,
): RouterConstraints {
  return withMaskStrategy(constraints, listenerConstraint);
}

/** Restricts a route to the listeners in `access`. Call it before the route is added to the router. */
export function constrainRoute(options: RouteOptions, access: RouteAccess): void {
  const constraints = { ...options.constraints };
  Reflect.set(constraints, LISTENER_CONSTRAINT, access);
  options.constraints = constraints;
  options.config = Object.assign({}, options.config, { [ROUTE_ACCESS]: access });
}

/** Whether a route already has its listeners, as the framework's own routes do. */
export function isConstrained({ constraints }: RouteOptions): boolean {
  return Reflect.get({ ...constraints }, LISTENER_CONSTRAINT) instanceof RouteAccess;
}

/**
 * Makes `fastify.hasRoute()` and `fastify.findRoute()` find unplaced routes, such as those of plugins. The first
 * compares the constraints of routes. The second looks up a request, so it takes a listener.
 */
export const LOOKUP_CONSTRAINTS = {
  hasRoute: { [LISTENER_CONSTRAINT]: new RouteAccess() },
  findRoute: { [LISTENER_CONSTRAINT]: { name: EVERY_PUBLIC_SERVER } },
};

function isNamed(value: unknown): value is Pick<ListenerIdentity, 'name' | 'isPublic'> {
  return typeof value === 'object' && value !== null && 'name' in value;
}
