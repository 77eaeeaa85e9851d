/** Fails the startup if a route is more open than its decorators and guards declare. */
import { Inject, Injectable, type Type } from '@nestjs/common';
import { ApplicationConfig, DiscoveryService, ModulesContainer } from '@nestjs/core';
import { hasDedicatedPort, isGateway, isMessageHandler } from '../compat/nest/gateways.js';
import {
  guardsOn,
  mayBeHandler,
  methodsOn,
  requestMethodOf,
  routeConfigOf,
} from '../compat/nest/route-metadata.js';
import { ConfigurationError } from '../errors/expected-failure.js';
import { extensionsOf } from '../extension-api/decorators.js';
import { accessHandlersOn } from '../http/access/access-handler.js';
import { flagsOn, hasPlacement, ownServersOn } from '../http/access/access-metadata.js';
import { routeOriginIn } from '../http/access/controller-identity.js';
import { InitializedGuard, ListenerGuard, TrustGuard } from '../http/access/guards.js';
import { PRE_INIT_LISTENER } from '../http/access/listener-names.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { LAST_GUARD } from '../http/routing/protect-routes.js';
import { DeclaredServers } from '../http/servers/declared-servers.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { applicationClasses, controllersIn, declaredClasses } from './application-classes.js';

/** A controller or a gateway, and how it is served. */
interface ServedClass {
  readonly type: Type;
  /** The listeners that its placement selects. Without any, the public servers serve it. */
  readonly listeners: readonly string[];
  /** Whether a public server or a dedicated port serves it, where no built-in check tests trust. */
  readonly isPublic: boolean;
  /** Whether it is also served on a listener that tests trust. */
  readonly isInternal: boolean;
  readonly hasOwnPreInit: boolean;
  /** Whether it is served before initialization, for any reason. */
  readonly isPreInit: boolean;
  /** A server that serves it before initialization only because another controller has `@PreInit()`. */
  readonly earlyServer?: string | undefined;
  readonly globalGuards: readonly object[];
}

const PLACEMENTS = '@CoreApi(), @PreInit(), @ServeUnix() and @Server()';

@Injectable()
export class AccessValidator {
  constructor(
    private readonly modules: ModulesContainer,
    private readonly discovery: DiscoveryService,
    private readonly application: ApplicationConfig,
    private readonly declared: DeclaredServers,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {
    // Check these now, because Nest opens a dedicated port before it calls any code of a module.
    const gateways = declaredClasses(modules).filter((type) => hasDedicatedPort(type));
    reject(gateways.flatMap((type) => [...problemsOfDedicatedPort(type)]));
  }

  /**
   * Call it after the servers have been defined on the adapter.
   *
   * @throws ConfigurationError that lists every problem with its fix
   */
  run(adapter: MicroclusterAdapter): void {
    const controllers = new Set(controllersIn(this.discovery));
    const problems = applicationClasses(this.modules, this.discovery).flatMap((type) => {
      if (hasDedicatedPort(type)) return [];
      if (!controllers.has(type) && !isGateway(type)) return [...problemsOfProvider(type)];
      return [
        ...(controllers.has(type) ? this.misplacedRoutes(type, adapter) : []),
        ...inheritedPublicServers(type, adapter),
        ...problemsOfServed(this.describe(type, adapter)),
      ];
    });
    reject(problems);
  }

  private describe(type: Type, adapter: MicroclusterAdapter): ServedClass {
    const { listeners, hasOwnPreInit } = adapter.placementOf(type);
    const servers = this.declared.additional.filter(({ name, isPublic }) =>
      listeners.length === 0 ? isPublic : listeners.includes(name),
    );
    const scoped = this.application.getGlobalRequestGuards().map(({ metatype }) => metatype ?? {});
    return {
      type,
      listeners,
      isPublic: servers.some(({ isPublic }) => isPublic),
      isInternal: listeners.some((name) => !adapter.isPublicServer(name)),
      hasOwnPreInit,
      isPreInit: hasOwnPreInit || servers.some(({ preInit }) => preInit),
      earlyServer: servers.find(
        ({ name, preInit }) => preInit && this.args.servers[name]?.preInit !== true,
      )?.name,
      globalGuards: [...this.application.getGlobalGuards(), ...scoped],
    };
  }

  /** A route gets the placement of the class that was last decorated or assigned while it had the method. */
  private *misplacedRoutes(type: Type, adapter: MicroclusterAdapter): Generator<string> {
    const listenersOf = (controller: object) => adapter.placementOf(controller as Type).listeners;
    const base = lineageOf(type).find((controller) => listenersOf(controller).length > 0);
    if (base === undefined) return;
    const publicServers = this.declared.additional.flatMap((it) => (it.isPublic ? it.name : []));
    for (const [name, method] of handlersOf(type)) {
      const origin = routeOriginIn(routeConfigOf(method))?.controller;
      const actual = origin === undefined ? [] : listenersOf(origin);
      const extra = (actual.length > 0 ? actual : publicServers).find(
        (listener) => !listenersOf(base).includes(listener),
      );
      if (extra === undefined) continue;
      yield origin === undefined
        ? `${type.name}.${name}() does not inherit the listeners of its base class ${base.name}, so the public server "${extra}" would serve it. Repeat @CoreApi(), @ServeUnix() or @Server() on ${type.name}.`
        : `${type.name}.${name}() would be served on "${extra}", because another controller has the same function. Inherit the method instead of copying it.`;
    }
  }
}

function reject(problems: readonly string[]): void {
  if (problems.length === 0) return;
  const list = [...new Set(problems)].map((problem) => `\n- ${problem}`).join('');
  throw new ConfigurationError(`Access decorators or guards would not take effect:${list}`);
}

/** A subclass adds its servers to those of its base class, although it appears to replace them. */
function* inheritedPublicServers(type: Type, adapter: MicroclusterAdapter): Generator<string> {
  const own = ownServersOn(type);
  if (own.every((name) => adapter.isPublicServer(name))) return;
  for (const name of lineageOf(type).flatMap(ownServersOn)) {
    if (own.includes(name) || !adapter.isPublicServer(name)) continue;
    yield `${type.name} inherits the public server "${name}" from its base class. Extend a class without @Server("${name}"), or repeat that decorator.`;
  }
}

function* problemsOfProvider(type: Type): Generator<string> {
  // A controller that is only injected serves no route.
  if (handlersOf(type).length === 0 && (hasPlacement(type) || hasPlacement(type.prototype))) {
    yield `${PLACEMENTS} have no effect on ${type.name}. Move the decorator to each controller or gateway.`;
  }
  // Libraries such as GraphQL run the guards of providers, for the methods that their own decorators mark.
  const methods = methodsOn(type.prototype);
  const places = methods.flatMap(([name, it]) =>
    hasUnusedGuards(it) ? `${type.name}.${name}()` : [],
  );
  if (guardsOn(type).length > 0 && !methods.some(([, method]) => mayBeHandler(method)))
    places.push(type.name);
  for (const place of places) {
    yield `The guards and access handlers of ${place} never run. Move them to a route, or check the caller in the method itself.`;
  }
  if (places.length === 0) yield* guardsOfExtensions(type);
}

function* problemsOfDedicatedPort(type: Type): Generator<string> {
  if (hasPlacement(type)) {
    yield `${PLACEMENTS} do not apply to ${type.name}, so any client can connect to its dedicated port. Remove the port.`;
  }
  const served = { listeners: [], isPublic: true, isInternal: false, hasOwnPreInit: false };
  yield* problemsOfServed({ ...served, type, isPreInit: true, globalGuards: [] });
}

function* problemsOfServed(served: ServedClass): Generator<string> {
  const { type, listeners, isPublic, hasOwnPreInit } = served;
  // `applyDecorators()` lets a class decorator pass the type check on a method.
  if (hasPlacement(type.prototype)) {
    yield `${PLACEMENTS} have no effect on a method of ${type.name}. Move the method to a class with that decorator.`;
  }
  if (hasOwnPreInit && listeners.length === 0 && isPublic) {
    yield `@PreInit() alone selects no listener, so the public servers would serve ${type.name} to any client. Add @CoreApi(), @ServeUnix() or @Server().`;
  }
  yield* guardsOfExtensions(type);
  yield* cancelledGuards(type.name, type, hasOwnPreInit);
  if (isGateway(type)) yield* openConnections(served);
  for (const [name, method] of methodsOn(type.prototype)) {
    const route = `${type.name}.${name}()`;
    if (isHandler(method)) {
      yield* cancelledGuards(route, method, false);
      yield* lostGuards(served, name, method);
      yield* unprotectedHandler(served, route, method);
    } else if (hasUnusedGuards(method) && accessHandlersOn(type.prototype, name).length > 0) {
      yield `The access handlers of ${route} never run. Move them to a route, or check the caller in the method itself.`;
    }
  }
}

/** An exemption wins over a guard on the same level. */
function* cancelledGuards(place: string, target: object, isPreInit: boolean): Generator<string> {
  const { allowUntrusted, allowedBeforeInit } = flagsOn(undefined, target);
  if (allowUntrusted && guardsOn(target).some((guard) => isA(guard, TrustGuard))) {
    yield `@AllowUntrusted() overrides TrustGuard on ${place}. Remove one of them.`;
  }
  if ((allowedBeforeInit || isPreInit) && guardsOn(target).some(checksState)) {
    yield `${allowedBeforeInit ? '@AllowedBeforeInit()' : '@PreInit()'} overrides InitializedGuard on ${place}. Put the guard only on the methods that need the database.`;
  }
}

/** Nest stores guards on the function, so they are lost when a subclass or a decorator replaces it. */
function* lostGuards(served: ServedClass, name: string, method: object): Generator<string> {
  const { type } = served;
  const declared = lineageOf(type).flatMap(({ prototype }) => {
    const replaced: object | undefined = Object.getOwnPropertyDescriptor(prototype, name)?.value;
    return replaced === undefined ? [] : guardsOn(replaced);
  });
  const { allowUntrusted, allowedBeforeInit } = flagsOn(undefined, method);
  const handlers = lineageOf(type).flatMap(({ prototype }) => accessHandlersOn(prototype, name));
  // Another guard, such as a throttler, may admit every caller, so it cannot replace one of these.
  const isOurs = (guard: object): boolean => isA(guard, TrustGuard) || handlers.includes(guard);
  const isReplaced = (guard: object): boolean =>
    checksState(guard)
      ? allowedBeforeInit === true || guardsOn(method).some(checksState)
      : allowUntrusted === true || guardsOn(method).some(isOurs(guard) ? isOurs : checksCaller);
  const isLost = (guard: object): boolean =>
    !isRedundant(guard, served, method) && !isReplaced(guard) && !guardsOn(type).includes(guard);
  if ([...declared, ...accessHandlersOn(type.prototype, name)].some(isLost)) {
    yield `${type.name}.${name}() has lost a guard or an access handler. Repeat it on a method that overrides another, and put it above a decorator that wraps the method. To open the route, add @AllowUntrusted().`;
  }
}

function* unprotectedHandler(
  served: ServedClass,
  route: string,
  method: object,
): Generator<string> {
  const { type, listeners, isPublic, isInternal, hasOwnPreInit, earlyServer } = served;
  const { allowUntrusted, allowedBeforeInit } = flagsOn(type, method);
  const guards = [...guardsOn(type), ...guardsOn(method)];
  const all = [...served.globalGuards, ...guards];
  const isPartlyOpen = (): boolean =>
    handlersOf(type).some(([, other]) => flagsOn(type, other).allowUntrusted);
  // Any other global guard ignores the exemption, and may be a throttler that admits every caller.
  const isGuarded = guards.some(checksCaller) || all.some((guard) => isA(guard, TrustGuard));
  if (isPublic && !isInternal && !allowUntrusted && !isGuarded && isPartlyOpen()) {
    yield `A public server does not check trust, so any client could call ${route} although it lacks @AllowUntrusted(). Add that decorator, put a guard on the method or its class, or move the class to another listener.`;
  }
  // A server that opens early exempts the controllers that are assigned to it from a global guard.
  const needsDatabase = (listeners.length > 0 ? guards : all).some(checksState);
  if (earlyServer !== undefined && !hasOwnPreInit && !allowedBeforeInit && !needsDatabase) {
    yield `Another controller's @PreInit() opens the whole server "${earlyServer}" before initialization, including ${route}. Add InitializedGuard to its class, or set preInit on the server.`;
  }
}

/** Nest runs a gateway's guards only for messages. */
function* openConnections(served: ServedClass): Generator<string> {
  const { type, listeners, isPublic } = served;
  const { allowUntrusted, proxyTarget } = flagsOn(undefined, type);
  const admitsAll = isPublic || allowUntrusted || listeners.includes(PRE_INIT_LISTENER);
  const hasTrustGuard = guardsOn(type).some((guard) => isA(guard, TrustGuard));
  if ((isPublic && hasTrustGuard) || (admitsAll && accessHandlersOn(type).length > 0)) {
    yield `TrustGuard and access handlers check only messages, so any client could connect to ${type.name} and receive broadcasts. Serve it only to trusted callers, or check the connection yourself and move the guard to the message handlers.`;
  }
  const connect: object | undefined = type.prototype.handleConnection;
  if (connect && guardsOn(connect).some((guard) => !isRedundant(guard, served, type))) {
    yield `Nest runs no guard for ${type.name}.handleConnection(). Check the client in the method itself.`;
  }
  const forwardsMessages = handlersOf(type).some(([, it]) => flagsOn(undefined, it).proxyTarget);
  if (isPublic && (proxyTarget || forwardsMessages)) {
    yield `@ProxyTarget() cannot forward the public clients of ${type.name}. Remove it, or move the gateway to @CoreApi().`;
  }
}

function* guardsOfExtensions(type: Type): Generator<string> {
  for (const { kind, key } of extensionsOf(type.prototype)) {
    if (!['route', 'management-route', 'management-files', 'command'].includes(kind)) continue;
    const guards = [...guardsOn(type), ...guardsOn(Object(type.prototype[key]))];
    // A member route already admits only trusted callers, and only while the database is open.
    const unchecked = guards.filter(
      (guard) => kind !== 'route' || (checksCaller(guard) && !isA(guard, TrustGuard)),
    );
    if (unchecked.length === 0) continue;
    yield `The daemon calls ${type.name}.${String(key)}() without guards or access handlers. Check the caller with a scope or in the method itself, in a class without guards.`;
  }
}

/** Whether the built-in checks reject every request that `guard` would reject on `method`. */
function isRedundant(guard: object, served: ServedClass, method: object): boolean {
  const flags = flagsOn(served.type, method);
  if (isA(guard, TrustGuard)) return !served.isPublic && !flags.allowUntrusted;
  if (!checksState(guard)) return !checksCaller(guard);
  return !served.isPreInit && !flags.allowedBeforeInit && !flags.allowedDuringShutdown;
}

function checksState(guard: object): boolean {
  return isA(guard, InitializedGuard);
}

function checksCaller(guard: object): boolean {
  return guard !== LAST_GUARD && !isA(guard, ListenerGuard) && !checksState(guard);
}

/** Whether `guard` is this class, a subclass, or an instance of either. */
function isA(guard: object, type: Type): boolean {
  return guard === type || guard instanceof type || Reflect.get(guard, 'prototype') instanceof type;
}

function hasUnusedGuards(method: object): boolean {
  return guardsOn(method).length > 0 && !mayBeHandler(method);
}

function isHandler(method: object): boolean {
  return requestMethodOf(method) !== undefined || isMessageHandler(method);
}

function handlersOf(type: Type): [name: string, method: object][] {
  return methodsOn(type.prototype).filter(([, method]) => isHandler(method));
}

/** A class and its base classes, nearest first. */
function lineageOf(type: Type): Type[] {
  return type.prototype === undefined ? [] : [type, ...lineageOf(Object.getPrototypeOf(type))];
}
