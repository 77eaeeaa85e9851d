/** Access handlers, the last access check of a route (protocol.md, "Order of checks"). */
import { UseGuards, type CanActivate, type ExecutionContext, type Type } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { rejectCaller } from './guards.js';
import { callerOf } from './parameter-decorators.js';
import type { RequestContext } from './request-context.js';

const HANDLERS = Symbol.for('@microcluster/nest/access-handlers');
const CLASS = 'constructor';

/** Decides whether the caller may make a request. Return `false` for a 403 response, or throw any exception. */
export type AccessCheck = (
  caller: RequestContext,
  request: FastifyRequest,
) => boolean | Promise<boolean>;

/**
 * Adds access checks to a method, or to all methods of a class. They run after the listener, availability and trust
 * checks, and before `?target=` forwarding, pipes and the handler. All of them must pass, and those on the class run
 * first. On routes with `@AllowUntrusted()`, they also run for untrusted callers.
 *
 * @param handlers functions, or Nest guards, which can inject dependencies
 * @example
 * \@AccessHandler((caller) => caller.listener === 'unix' || caller.peer?.name === 'c1')
 */
export function AccessHandler(
  ...handlers: readonly (AccessCheck | Type<CanActivate>)[]
): ClassDecorator & MethodDecorator {
  const guards = handlers.map((check) => (isGuard(check) ? check : new AccessCheckGuard(check)));
  return (target: object, key?: string | symbol, descriptor?: PropertyDescriptor) => {
    // This copy stays if the method is replaced, which the startup then notices.
    Reflect.defineMetadata(HANDLERS, guards, target, key ?? CLASS);
    Reflect.apply(UseGuards(...guards), undefined, [target, key, descriptor]);
  };
}

/** The guards of the last `@AccessHandler()` on a class, or on the method `key` of a prototype. */
export function accessHandlersOn(target: object, key: string | symbol = CLASS): readonly object[] {
  return Reflect.getMetadata(HANDLERS, target, key) ?? [];
}

class AccessCheckGuard implements CanActivate {
  constructor(private readonly check: AccessCheck) {}

  async canActivate(context: ExecutionContext): Promise<boolean> {
    const request = context.switchToHttp().getRequest<FastifyRequest>();
    if (await this.check(callerOf(context), request)) return true;
    return rejectCaller(context, new MicroclusterError('NOT_AUTHORIZED', {}));
  }
}

function isGuard(handler: AccessCheck | Type<CanActivate>): handler is Type<CanActivate> {
  const prototype: unknown = handler.prototype;
  return typeof prototype === 'object' && prototype !== null && 'canActivate' in prototype;
}
