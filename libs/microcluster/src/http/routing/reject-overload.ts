/** Rejects the excess of requests on the public servers that have `maxWriteWaitMs`. */
import type { ServerResponse } from 'node:http';
import type { Type } from '@nestjs/common';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import {
  extendRouteConfig,
  methodsOn,
  ownRouteHandlers,
} from '../../compat/nest/route-metadata.js';
import { flagsOn } from '../access/access-metadata.js';
import { isSafeMethod } from '../listeners/request-observer.js';
import { UNAVAILABLE } from './public-responses.js';
import { publicServerOf } from './route-access.js';

const OVERLOADED = { ...UNAVAILABLE, errorCode: 'OVERLOADED' } as const;
const MAX_RETRY_AFTER_SECONDS = 60;
/** In the configuration of a route with `@AllowedDuringOverload()`. */
const EXEMPT = Symbol('allowed during overload');

export interface OverloadPolicy {
  /** `maxWriteWaitMs`, by the name of the server. */
  readonly limits: ReadonlyMap<string, number>;
  readonly controllers: readonly Type[];
  /** Returns how many milliseconds a new writer would wait, if the request must be rejected. */
  readonly check: (server: string, limitMs: number, response: ServerResponse) => number | undefined;
}

/**
 * Call it before Nest registers the routes.
 *
 * The hook runs before the body is read, but after middleware, so that a rejection has the application's CORS headers and
 * appears in its access log. The connection stays open, because a new handshake would cost more than the rejection.
 */
export function rejectOverload(instance: FastifyInstance, policy: OverloadPolicy): void {
  const { limits, controllers, check } = policy;
  if (limits.size === 0) return;
  for (const controller of controllers) markExemptRoutes(controller);
  instance.addHook('preParsing', (request, reply, payload, done) => {
    const server = isSafeMethod(request.method) ? '' : (publicServerOf(request) ?? '');
    const limitMs = limits.get(server);
    if (limitMs === undefined || isExempt(request)) return done(null, payload);
    const waitMs = check(server, limitMs, reply.raw);
    if (waitMs === undefined) return done(null, payload);
    const seconds = Math.min(Math.ceil(waitMs / 1_000), MAX_RETRY_AFTER_SECONDS);
    return void reply.code(503).header('retry-after', seconds).send(OVERLOADED);
  });
}

/** The adapter does not know the controller of a route without a placement, so the route itself has to say it. */
function markExemptRoutes(controller: Type): void {
  const isAllowed = (method: object): boolean =>
    flagsOn(controller, method).allowedDuringOverload === true;
  if (!methodsOn(controller.prototype).some(([, method]) => isAllowed(method))) return;
  for (const handler of ownRouteHandlers(controller.prototype).filter(isAllowed))
    extendRouteConfig(handler, { [EXEMPT]: true });
}

function isExempt(request: FastifyRequest): boolean {
  return request.is404 || EXEMPT in request.routeOptions.config;
}
