/** A route of the framework's own outside of `/core`: a JSON text for each listener, without an envelope. */
import type { RouteOptions } from 'fastify';
import type { AccessRule } from '../access/access-rule.js';
import { requestContext } from '../access/request-context.js';
import { LISTENER_CONSTRAINT, constrainRoute } from './listener-constraint.js';
import { RouteAccess } from './route-access.js';
import type { RegisteredRoute } from './route-registry.js';

/** What is served, where and to whom. */
export interface JsonRoute {
  /** Begins with a slash and has no variable parts. */
  readonly path: string;
  readonly rule: AccessRule;
  /** The text for the listener that a request came in on. */
  readonly json: (listener: string) => string;
}

/** The route as Fastify takes it. It passes the access decision like every other. */
export function jsonRoute({ path, rule, json }: JsonRoute): RouteOptions {
  const options: RouteOptions = {
    method: 'GET',
    url: path,
    handler: (request, reply) => {
      const text = json(requestContext(request).listener);
      return reply.type('application/json').send(Buffer.from(text, 'utf8'));
    },
  };
  constrainRoute(options, new RouteAccess(rule));
  return options;
}

/** The route as an entry of the registry, which detects conflicts. */
export function registryEntryOf({ path, rule }: JsonRoute): RegisteredRoute {
  return {
    method: 'GET',
    path,
    rule,
    handler: 'the framework itself',
    distinction: JSON.stringify({ [LISTENER_CONSTRAINT]: null }),
    serverByListener: new Map(),
    rawResponse: true,
  };
}
