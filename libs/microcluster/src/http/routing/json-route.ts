/** A framework route outside `/core` that serves a JSON document for each listener, without the envelope. */
import type { RouteOptions } from 'fastify';
import type { AccessRule } from '../access/access-rule.js';
import { requestContext } from '../access/request-context.js';
import { LISTENER_CONSTRAINT, constrainRoute } from './listener-constraint.js';
import { RouteAccess } from './route-access.js';
import type { RegisteredRoute } from './route-registry.js';

export interface JsonRoute {
  /** A path that starts with a slash and has no parameters. */
  readonly path: string;
  readonly rule: AccessRule;
  /** Returns the document for the listener that received the request. */
  readonly json: (listener: string) => string;
}

/** The Fastify options of the route. It passes through the same access check as any other route. */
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
