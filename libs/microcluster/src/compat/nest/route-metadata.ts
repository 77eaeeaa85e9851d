/** Reads and writes the metadata that Nest's decorators store on route handlers. */
import 'reflect-metadata';
import { HttpCode, Post, RequestMethod, UseGuards } from '@nestjs/common';
import { RouteConfig } from '@nestjs/platform-fastify';
// Namespace imports, so that a missing key reaches the check below instead of failing to link.
import * as commonKeys from '@nestjs/common/constants.js';
import * as fastifyKeys from '@nestjs/platform-fastify/constants.js';
import { requireApi } from '../require-api.js';

/** Applies the public decorators to a probe, and checks that the functions below can read the result. */
export function checkRouteMetadata(): void {
  const handler = (): void => undefined;
  const config = {};
  const guard = { canActivate: (): boolean => true };
  for (const decorate of [Post(), HttpCode(202), RouteConfig(config), UseGuards(guard)]) {
    decorate({}, 'handler', { value: handler });
  }
  requireApi(requestMethodOf(handler) === RequestMethod.POST, '@nestjs/common', 'METHOD_METADATA');
  requireApi(hasHttpCode(handler), '@nestjs/common', 'HTTP_CODE_METADATA');
  requireApi(guardsOn(handler).includes(guard), '@nestjs/common', 'GUARDS_METADATA');
  requireApi(
    routeConfigOf(handler) === config,
    '@nestjs/platform-fastify',
    'FASTIFY_ROUTE_CONFIG_METADATA',
  );
}

/** The HTTP method of a route handler, or `undefined` if `handler` is an ordinary method. */
export function requestMethodOf(handler: object): RequestMethod | undefined {
  return Reflect.getMetadata(commonKeys.METHOD_METADATA, handler);
}

/** Whether `handler` is decorated with `@HttpCode()`. */
export function hasHttpCode(handler: object): boolean {
  return Reflect.hasMetadata(commonKeys.HTTP_CODE_METADATA, handler);
}

/** The classes and instances that `@UseGuards()` has bound to a class or a method. */
export function guardsOn(target: object): readonly object[] {
  return Reflect.getMetadata(commonKeys.GUARDS_METADATA, target) ?? [];
}

/** Whether a decorator other than `@UseGuards()` has marked the method, as every library does with its handlers. */
export function mayBeHandler(method: object): boolean {
  return Reflect.getMetadataKeys(method).some((key) => key !== commonKeys.GUARDS_METADATA);
}

/** Adds `entries` to the `@RouteConfig()` of `handler`, which Nest passes to Fastify. */
export function extendRouteConfig(handler: object, entries: object): void {
  const config = { ...routeConfigOf(handler), ...entries };
  Reflect.defineMetadata(fastifyKeys.FASTIFY_ROUTE_CONFIG_METADATA, config, handler);
}

/** The `@RouteConfig()` of `handler`. */
export function routeConfigOf(handler: object): object | undefined {
  return Reflect.getMetadata(fastifyKeys.FASTIFY_ROUTE_CONFIG_METADATA, handler);
}

/**
 * Returns the route handlers of a controller, after overriding each inherited handler with a delegating copy.
 *
 * Nest stores route metadata on the function. Without a copy, metadata for this controller would also apply to its base
 * class, which may be served on another listener.
 */
export function ownRouteHandlers(prototype: object): object[] {
  return methodsOn(prototype).flatMap(([name, method]) => {
    if (requestMethodOf(method) === undefined) return [];
    return [Object.hasOwn(prototype, name) ? method : override(prototype, name, method)];
  });
}

/** The own and then the inherited methods of a prototype, by name. It calls no getter. */
export function methodsOn(prototype: object | null): [name: string, method: object][] {
  if (prototype === null || prototype === Object.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
    .map(([name, { value }]): [string, object] => [name, value]);
  const inherited = methodsOn(Object.getPrototypeOf(prototype));
  return [...own, ...inherited.filter(([name]) => !Object.hasOwn(prototype, name))];
}

/** Defines a method on `prototype` that calls the inherited method, and has its name and metadata. */
function override(prototype: object, name: string, inherited: object): object {
  function handler(this: object, ...args: unknown[]): unknown {
    const method: unknown = Reflect.get(Object.getPrototypeOf(prototype), name);
    return typeof method === 'function' ? Reflect.apply(method, this, args) : undefined;
  }
  Object.defineProperty(handler, 'name', { value: name });
  for (const key of Reflect.getMetadataKeys(inherited)) {
    Reflect.defineMetadata(key, Reflect.getMetadata(key, inherited), handler);
  }
  Object.defineProperty(prototype, name, { value: handler, writable: true, configurable: true });
  return handler;
}
