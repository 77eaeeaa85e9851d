/** Connects the routes with `@RequireScope()` to {@link ProtectedRequest}, outside and inside the application's code. */
import {
  RequestMethod,
  UseGuards,
  UseInterceptors,
  type CanActivate,
  type ExecutionContext,
  type NestInterceptor,
  type Type,
} from '@nestjs/common';
import type { FastifyInstance, FastifyRequest, RouteOptions } from 'fastify';
import { defer, tap } from 'rxjs';
import {
  extendRouteConfig,
  guardsOn,
  ownRouteHandlers,
  requestMethodOf,
} from '../../compat/nest/route-metadata.js';
import { PUBLIC } from '../../protocol/scopes.js';
import { flagsOn } from '../access/access-metadata.js';
import type { Authorizer } from '../authorization/authorizer.js';
import { isSafeMethod } from '../listeners/request-observer.js';
import { ProtectedRequest, protectedRequestOf, type Requirement } from './protected-request.js';
import { declaredScopesOf, requirementOf } from './require-scope.js';

/** The key of {@link Protection} in a route's configuration. */
const PROTECTION = Symbol('protection');

interface Protection {
  readonly requirement: Requirement;
  readonly isAudited: boolean;
  readonly proxyTarget: boolean;
}

export interface ProtectRoutesDeps {
  readonly controllers: readonly Type[];
  readonly authorizer: Authorizer;
}

/** Call it before Nest registers the routes. Other routes get no hook, and so cost nothing. */
export function protectRoutes(instance: FastifyInstance, deps: ProtectRoutesDeps): void {
  for (const controller of deps.controllers) {
    if (declaredScopesOf(controller).length === 0) continue;
    for (const handler of ownRouteHandlers(controller.prototype)) markRoute(controller, handler);
  }
  instance.addHook('onRoute', (route) => {
    const protection: Protection | undefined = Reflect.get(route.config ?? {}, PROTECTION);
    if (protection === undefined) return;
    authenticateEarly(route, protection.requirement, deps.authorizer);
    if (protection.isAudited) observeResponse(route, protection);
  });
}

function markRoute(controller: Type, handler: object): void {
  const requirement = requirementOf(controller, handler);
  if (requirement === undefined || requirement.scope === PUBLIC) {
    // The configuration may be a copy of that of a base class with another scope.
    extendRouteConfig(handler, { [PROTECTION]: undefined });
    return;
  }
  const { audit = !isSafeMethod(RequestMethod[requestMethodOf(handler) ?? 0]) } = requirement;
  const { proxyTarget = false } = flagsOn(controller, handler);
  const protection: Protection = { requirement, isAudited: audit !== false, proxyTarget };
  extendRouteConfig(handler, { [PROTECTION]: protection });
  if (!protection.isAudited || guardsOn(handler).includes(LAST_GUARD)) return;
  // All decorators have run by now, so these two come after those of the application.
  for (const decorate of [UseGuards(LAST_GUARD), UseInterceptors(LAST_INTERCEPTOR)])
    decorate({}, 'handler', { value: handler });
}

/** Authenticates after middleware and the check for an overload, and before the body is read. */
function authenticateEarly(
  route: RouteOptions,
  requirement: Requirement,
  authorizer: Authorizer,
): void {
  route.preParsing = [route.preParsing ?? []].flat().concat((_request, reply, payload, done) => {
    if (reply.raw.destroyed) return done(null, payload);
    const current = new ProtectedRequest(authorizer, reply, requirement);
    return void current.authenticate().finally(() => done(null, payload));
  });
}

function observeResponse(route: RouteOptions, { proxyTarget }: Protection): void {
  const { handler } = route;
  route.handler = function (request, reply) {
    const handle = (): unknown => handler.call(this, request, reply);
    return protectedRequestOf(request)?.runInNest(handle) ?? handle();
  };
  if (!proxyTarget) return;
  route.onSend = [route.onSend ?? []].flat().concat((request, _reply, payload, done) => {
    protectedRequestOf(request)?.reportHandler();
    done(null, payload);
  });
}

/** Admits every request. */
export const LAST_GUARD: CanActivate = {
  async canActivate(context) {
    await requestIn(context)?.passGuards();
    return true;
  },
};

/** An interceptor that times out unsubscribes, but the handler continues. It then stays without a result. */
const LAST_INTERCEPTOR: NestInterceptor = {
  intercept: (context, next) =>
    defer(() => {
      const report = requestIn(context)?.startHandler();
      return next.handle().pipe(
        tap({
          next: () => report?.(),
          complete: () => report?.(),
          error: (error: unknown) => report?.({ error }),
        }),
      );
    }),
};

function requestIn(context: ExecutionContext): ProtectedRequest | undefined {
  if (context.getType() !== 'http') return undefined;
  return protectedRequestOf(context.switchToHttp().getRequest<FastifyRequest>());
}
