/** Protects the application's own routes with the sessions, API tokens, scopes and audit log of the management server. */
import {
  createParamDecorator,
  ForbiddenException,
  HttpException,
  Inject,
  Injectable,
  Optional,
  UnauthorizedException,
  UseGuards,
  type ArgumentsHost,
  type CanActivate,
  type ExecutionContext,
  type Type,
} from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { methodsOn, ownRouteHandlers, requestMethodOf } from '../../compat/nest/route-metadata.js';
import { setOperationSecurity } from '../../compat/swagger/operation-security.js';
import { describeError } from '../../errors/error-mapping.js';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { AUTHENTICATED, PUBLIC } from '../../protocol/scopes.js';
import type { IdentifiedActor } from '../access/actor.js';
import { Authorizer } from '../authorization/authorizer.js';
import { ProtectedRequest, protectedRequestOf, type Requirement } from './protected-request.js';

/** The name of the security scheme of sessions and API tokens in OpenAPI documents. */
export const BEARER_TOKEN = 'bearerToken';

const REQUIREMENT = Symbol.for('@microcluster/nest/required-scope');

export interface RequireScopeOptions {
  /**
   * The action in the audit log, such as `zone.delete`, or `false` for no entry. By default, a request is recorded by its
   * method and path, unless the method is GET, HEAD or OPTIONS.
   */
  readonly audit?: string | false;
}

/**
 * Admits only a session or an API token with this scope, and records changes in the audit log. Members and clients of the
 * control socket have all scopes. A method's decorator replaces that of its class.
 *
 * @param scope a built-in or declared scope, `authenticated` for any valid credential, or `public` for none
 * @example
 * \@Delete(':id')
 * \@RequireScope('notes:write')
 * remove(@CurrentActor() actor: Actor) {}
 */
export function RequireScope(
  scope: string,
  options: RequireScopeOptions = {},
): ClassDecorator & MethodDecorator {
  return (target: object, key?: string | symbol, descriptor?: PropertyDescriptor) => {
    const decorated: object = descriptor?.value ?? target;
    if (Reflect.hasOwnMetadata(REQUIREMENT, decorated)) {
      throw new ConfigurationError(
        `${String(Reflect.get(decorated, 'name'))} has @RequireScope() twice. Keep one, because a route has one scope`,
      );
    }
    Reflect.defineMetadata(REQUIREMENT, { ...options, scope } satisfies Requirement, decorated);
    // This copy stays if the method is replaced, which the startup then notices.
    if (key !== undefined) Reflect.defineMetadata(REQUIREMENT, { scope }, target, key);
    Reflect.apply(UseGuards(ScopeGuard), undefined, [target, key, descriptor]);
  };
}

/**
 * Returns the actor of a request to a route with `@RequireScope()`, in any guard, interceptor or exception filter. An
 * earlier guard or a filter can also see an actor who lacks the scope, and whom the route rejects.
 *
 * @returns `undefined` if the request has no valid credential, or the route needs none
 * @example
 * const key = actorOf(context)?.identity ?? 'anonymous';
 */
export function actorOf(context: ArgumentsHost): IdentifiedActor | undefined {
  if (context.getType() !== 'http') return undefined;
  return protectedRequestOf(context.switchToHttp().getRequest<FastifyRequest>())?.actor;
}

/** Injects the `Actor` whom `@RequireScope()` has admitted. On a route without a scope, the request fails with 500. */
export const CurrentActor = createParamDecorator(
  (_data: unknown, context: ExecutionContext): IdentifiedActor => {
    const actor = actorOf(context);
    if (actor !== undefined) return actor;
    throw new TypeError(
      `${context.getHandler().name}() uses @CurrentActor(), so it needs @RequireScope() with a scope other than "public"`,
    );
  },
);

/** One use of `@RequireScope()`. */
export interface DeclaredScope {
  readonly scope: string;
  /** The class or the method, for messages. */
  readonly where: string;
  /** Whether it is on the class, or on a method that has a route. */
  readonly isRoute: boolean;
  /** Whether a subclass or another decorator has replaced the method with a route that lacks the guard. */
  readonly isLost: boolean;
}

/** The uses of `@RequireScope()` on a class and on its methods. */
export function declaredScopesOf(type: Type): DeclaredScope[] {
  const ofMethods = methodsOn(type.prototype).flatMap(([name, method]) => {
    const isRoute = requestMethodOf(method) !== undefined;
    const own = requirementOn(method);
    const declared: Requirement | undefined =
      own ?? (isRoute ? Reflect.getMetadata(REQUIREMENT, type.prototype, name) : undefined);
    if (declared === undefined) return [];
    return {
      scope: declared.scope,
      where: `${type.name}.${name}()`,
      isRoute,
      isLost: own === undefined,
    };
  });
  const ofClass = requirementOn(type);
  if (ofClass === undefined) return ofMethods;
  return [{ scope: ofClass.scope, where: type.name, isRoute: true, isLost: false }, ...ofMethods];
}

/** Makes `@nestjs/swagger` list the scope of each route, which the route may inherit from a base class. */
export function documentScopes(controller: Type): void {
  if (declaredScopesOf(controller).length === 0) return;
  for (const handler of ownRouteHandlers(controller.prototype)) {
    const { scope = PUBLIC } = requirementOf(controller, handler) ?? {};
    const listed = scope === AUTHENTICATED ? [] : [scope];
    setOperationSecurity(handler, BEARER_TOKEN, scope === PUBLIC ? undefined : listed);
  }
}

export function requirementOf(controller: Type, handler: object): Requirement | undefined {
  return requirementOn(handler) ?? requirementOn(controller);
}

function requirementOn(target: object): Requirement | undefined {
  return Reflect.getMetadata(REQUIREMENT, target);
}

@Injectable()
class ScopeGuard implements CanActivate {
  /** The authorizer is optional, so that a controller's unit test needs no daemon. Without it, every request is rejected. */
  constructor(@Optional() @Inject(Authorizer) private readonly authorizer?: Authorizer) {}

  async canActivate(context: ExecutionContext): Promise<boolean> {
    const requirement = requirementOf(context.getClass(), context.getHandler());
    if (requirement === undefined || context.getType() !== 'http') return false;
    if (requirement.scope === PUBLIC) return true;
    const reply = context.switchToHttp().getResponse<FastifyReply>();
    if (this.authorizer === undefined || reply.raw.destroyed) return false;
    const early = protectedRequestOf(reply.request);
    // Enforce the guard's own scope. Controllers that share a method, as mixins do, share its route's configuration.
    const request =
      early?.scope === requirement.scope
        ? early
        : new ProtectedRequest(this.authorizer, reply, requirement);
    try {
      await request.admit();
      return true;
    } catch (error) {
      if (reply.raw.destroyed) return false;
      throw asHttpException(error);
    }
  }
}

/** An application's exception filters expect a guard to throw Nest's exceptions. */
function asHttpException(cause: unknown): unknown {
  const { status, text, code } = describeError(cause);
  const body = { statusCode: status, message: text, errorCode: code };
  if (status === 401) return new UnauthorizedException(body, { cause });
  if (status === 403) return new ForbiddenException(body, { cause });
  return status < 500 ? new HttpException(body, status, { cause }) : cause;
}
