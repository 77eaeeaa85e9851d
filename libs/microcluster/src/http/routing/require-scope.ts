/** Protects the application's own routes with the sessions, API tokens, scopes and audit log of the management server. */
import type { IncomingMessage } from 'node:http';
import {
  createParamDecorator,
  ForbiddenException,
  HttpException,
  Inject,
  Injectable,
  Optional,
  UnauthorizedException,
  UseGuards,
  UseInterceptors,
  type CallHandler,
  type CanActivate,
  type ExecutionContext,
  type NestInterceptor,
  type Type,
} from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { catchError, concatMap, finalize, type Observable } from 'rxjs';
import { methodsOn, ownRouteHandlers, requestMethodOf } from '../../compat/nest/route-metadata.js';
import { setOperationSecurity } from '../../compat/swagger/operation-security.js';
import { describeError } from '../../errors/error-mapping.js';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { AUTHENTICATED, PUBLIC } from '../../protocol/scopes.js';
import { UNIX_LISTENER } from '../access/listener-names.js';
import { requestContext } from '../access/request-context.js';
import type { Actor } from '../access/actor.js';
import { Authorizer } from '../authorization/authorizer.js';
import { RequestAccess } from '../core-router/request-access.js';
import { isSafeMethod } from '../listeners/request-observer.js';
import { requestTarget } from '../listeners/request-target.js';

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

interface Requirement extends RequireScopeOptions {
  readonly scope: string;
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
    for (const decorate of [UseGuards(ScopeGuard), UseInterceptors(AuditInterceptor)])
      Reflect.apply(decorate, undefined, [target, key, descriptor]);
  };
}

/** Injects the `Actor` whom `@RequireScope()` has admitted. On a route without a scope, the request fails with 500. */
export const CurrentActor = createParamDecorator(
  (_data: unknown, context: ExecutionContext): Actor => {
    const admission = admissionOf(context);
    if (admission !== undefined) return admission.actor;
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
    const { scope = PUBLIC } = requirementOn(handler) ?? requirementOn(controller) ?? {};
    const listed = scope === AUTHENTICATED ? [] : [scope];
    setOperationSecurity(handler, BEARER_TOKEN, scope === PUBLIC ? undefined : listed);
  }
}

function requirementOn(target: object): Requirement | undefined {
  return Reflect.getMetadata(REQUIREMENT, target);
}

interface Admission {
  readonly access: RequestAccess;
  readonly actor: Actor;
  isRecording: boolean;
}

/** Nest runs the guard and the interceptor twice if both a method and its class have the decorator. */
const admissions = new WeakMap<IncomingMessage, Admission>();

function admissionOf(context: ExecutionContext): Admission | undefined {
  return admissions.get(context.switchToHttp().getRequest<FastifyRequest>().raw);
}

@Injectable()
class ScopeGuard implements CanActivate {
  /** The authorizer is optional, so that a controller's unit test needs no daemon. Without it, every request is rejected. */
  constructor(@Optional() @Inject(Authorizer) private readonly authorizer?: Authorizer) {}

  async canActivate(context: ExecutionContext): Promise<boolean> {
    const requirement = requirementOn(context.getHandler()) ?? requirementOn(context.getClass());
    if (requirement === undefined || context.getType() !== 'http') return false;
    if (requirement.scope === PUBLIC || admissionOf(context) !== undefined) return true;
    const { raw, method, params, routeOptions } = context
      .switchToHttp()
      .getRequest<FastifyRequest>();
    const response = context.switchToHttp().getResponse<FastifyReply>().raw;
    // The credential is watched until the response closes, which must not have happened yet.
    if (this.authorizer === undefined || response.destroyed) return false;

    const audit = requirement.audit ?? (isSafeMethod(method) ? false : undefined);
    const route = { method, path: routeOptions.url ?? '', scope: requirement.scope, audit };
    const access = new RequestAccess(this.authorizer, route, Object(params), response);
    const caller = requestContext(raw);
    try {
      if (caller.listener === UNIX_LISTENER || caller.peer !== undefined) access.adopt(raw, caller);
      else await access.authorize(raw, requestTarget(raw));
      admissions.set(raw, { access, actor: access.forHandler().actor, isRecording: false });
      return true;
    } catch (error) {
      if (response.destroyed) return false;
      throw asHttpException(await access.recordFailure(error));
    }
  }
}

/** Writes the audit entry before the response, so that a client never has a result that the log lacks. */
@Injectable()
class AuditInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const admission = admissionOf(context);
    if (admission === undefined || admission.isRecording) return next.handle();
    admission.isRecording = true;
    const { access } = admission;
    const reply = context.switchToHttp().getResponse<FastifyReply>();
    const record = (): Promise<void> => access.record({ status: reply.statusCode });
    access.recordStart();
    return next.handle().pipe(
      concatMap((result) => record().then(() => result)),
      catchError(async (error: unknown) => {
        await access.recordFailure(error);
        throw error;
      }),
      // A handler's observable can end without a value.
      finalize(() => void record()),
    );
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
