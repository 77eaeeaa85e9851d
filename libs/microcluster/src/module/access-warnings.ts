/**
 * Warns about access decorators that protect less than they appear to. The daemon still starts, with the same routing,
 * because released programs may rely on it.
 */
import { Inject, Injectable, type Type } from '@nestjs/common';
import { ApplicationConfig, DiscoveryService, ModulesContainer } from '@nestjs/core';
import { hasDedicatedPort, isGateway, isMessageHandler } from '../compat/nest/gateways.js';
import { guardsOn, methodsOn, requestMethodOf } from '../compat/nest/route-metadata.js';
import { extensionsOf } from '../extension-api/decorators.js';
import { flagsOn, hasPlacement, placementOn } from '../http/access/access-metadata.js';
import { isIdentified } from '../http/access/controller-identity.js';
import { InitializedGuard, TrustGuard } from '../http/access/guards.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { DeclaredServers } from '../http/servers/declared-servers.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { controllersIn, declaredClasses } from './application-classes.js';

/** A controller or a gateway, and how it is served. */
interface ServedClass {
  readonly type: Type;
  /** Its route handlers or message handlers, by name. */
  readonly handlers: ReadonlyMap<string, object>;
  /** Whether it has listeners of its own, as opposed to all public servers. */
  readonly isPlaced: boolean;
  /** Whether a public server serves it. */
  readonly isPublic: boolean;
  /** A server that serves it before initialization only because another controller has `@PreInit()`. */
  readonly earlyServer: string | undefined;
  readonly globalGuards: readonly object[];
}

@Injectable()
export class AccessWarnings {
  constructor(
    private readonly modules: ModulesContainer,
    private readonly discovery: DiscoveryService,
    private readonly application: ApplicationConfig,
    private readonly declared: DeclaredServers,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  /** Call it after the servers have been defined on the adapter. */
  log(adapter: MicroclusterAdapter): void {
    const controllers = new Set(controllersIn(this.discovery));
    for (const type of new Set(declaredClasses(this.modules))) {
      const problems =
        controllers.has(type) || isGateway(type)
          ? problemsOfServed(this.describe(type, adapter))
          : problemsOfOther(type);
      for (const problem of [...problems, ...guardsThatNeverRun(type)]) {
        this.args.logger.warn({ event: 'access-decorator-ineffective', class: type.name, problem });
      }
    }
  }

  private describe(type: Type, adapter: MicroclusterAdapter): ServedClass {
    // The placement of a gateway with a dedicated port is never applied, and may contradict itself.
    const listeners = hasDedicatedPort(type) ? undefined : adapter.placementOf(type).listeners;
    const servers = this.declared.additional.filter(({ name, isPublic }) =>
      listeners?.length === 0 ? isPublic : listeners?.includes(name),
    );
    const isHandler = (method: object): boolean =>
      requestMethodOf(method) !== undefined || isMessageHandler(method);
    return {
      type,
      handlers: new Map(methodsOn(type.prototype).filter(([, method]) => isHandler(method))),
      isPlaced: listeners?.length !== 0,
      isPublic: servers.some(({ isPublic }) => isPublic),
      earlyServer: servers.find(
        ({ name, preInit }) => preInit && this.args.servers[name]?.preInit !== true,
      )?.name,
      globalGuards: this.application.getGlobalGuards(),
    };
  }
}

const PLACEMENTS = '@CoreApi(), @PreInit(), @ServeUnix() and @Server()';

function problemsOfServed(served: ServedClass): string[] {
  return [
    ...ignoredPlacements(served),
    ...unprotectedHandlers(served),
    ...overriddenGuards(served),
  ];
}

function problemsOfOther(type: Type): string[] {
  if (!hasPlacement(type)) return [];
  return [
    `${PLACEMENTS} apply only to controllers and gateways. Move the decorator to each of them.`,
  ];
}

function* ignoredPlacements({
  type,
  handlers,
  isPlaced,
  isPublic,
}: ServedClass): Generator<string> {
  // `applyDecorators()` lets a class decorator pass the type check on a method.
  if (hasPlacement(type.prototype)) {
    yield `${PLACEMENTS} have no effect on a method. Move the method to a class with that decorator.`;
  }
  if (!hasPlacement(type)) return;
  if (hasDedicatedPort(type)) {
    yield `${PLACEMENTS} do not apply to a gateway with a dedicated port, so any client can connect. Remove the port.`;
  } else if (!isPlaced && isPublic) {
    yield '@PreInit() alone selects no listener, so the public servers serve this class to any client. Add @CoreApi(), @ServeUnix() or @Server().';
  } else if (!isGateway(type) && !isPublic) {
    const added = namesOf(handlers, (method) => !isIdentified(method));
    if (added !== '') {
      yield `The listeners of the base class do not apply to ${added}, which a public server serves to any client. Repeat the decorators on this class.`;
    }
  }
}

function* unprotectedHandlers(served: ServedClass): Generator<string> {
  const { type, handlers, isPublic, earlyServer, globalGuards } = served;
  const guardsOf = (method: object): object[] => [...guardsOn(type), ...guardsOn(method)];
  const isOpen = (method: object): boolean => flagsOn(type, method).allowUntrusted === true;
  if (isPublic && [...handlers.values()].some(isOpen) && !includes(globalGuards, TrustGuard)) {
    const others = namesOf(handlers, (method) => !isOpen(method) && guardsOf(method).length === 0);
    if (others !== '') {
      yield `A public server does not check trust, so untrusted clients can also call ${others} without @AllowUntrusted(). Add a guard, or move the class to another listener.`;
    }
  }
  if (isPublic && isGateway(type) && includes(guardsOn(type), TrustGuard)) {
    yield 'TrustGuard checks only messages, so any client of a public server can connect and receive broadcasts. Move the gateway to another listener.';
  }
  if (earlyServer !== undefined && placementOn(type).preInit !== true) {
    const early = namesOf(
      handlers,
      (method) =>
        flagsOn(type, method).allowedBeforeInit !== true &&
        !includes(guardsOf(method), InitializedGuard),
    );
    if (early !== '') {
      yield `Another controller's @PreInit() opens the whole server "${earlyServer}" before initialization, including ${early}. Add InitializedGuard to this class, or set preInit on the server.`;
    }
  }
}

/** An exemption wins over a guard on the same level. */
function* overriddenGuards({ type, handlers }: ServedClass): Generator<string> {
  for (const [name, target] of [[type.name, type] as const, ...handlers]) {
    const { allowUntrusted, allowedBeforeInit } = flagsOn(undefined, target);
    if (allowUntrusted && includes(guardsOn(target), TrustGuard)) {
      yield `@AllowUntrusted() overrides TrustGuard on ${name}. Remove one of them.`;
    }
    if (
      (allowedBeforeInit || placementOn(target).preInit) &&
      includes(guardsOn(target), InitializedGuard)
    ) {
      yield `${allowedBeforeInit ? '@AllowedBeforeInit()' : '@PreInit()'} overrides InitializedGuard on ${name}. Put the guard only on the methods that need the database.`;
    }
  }
}

function* guardsThatNeverRun(type: Type): Generator<string> {
  const isGuarded = (key: string | symbol): boolean => {
    const method: unknown = Reflect.get(type.prototype, key);
    return typeof method === 'function' && guardsOn(method).length > 0;
  };
  if (isGateway(type) && isGuarded('handleConnection')) {
    yield 'Nest runs no guard for handleConnection(). Check the client in the method itself.';
  }
  for (const { kind, key } of extensionsOf(type.prototype)) {
    const hasCallers = ['route', 'management-route', 'management-files', 'command'].includes(kind);
    if (hasCallers && (isGuarded(key) || guardsOn(type).length > 0)) {
      yield `The daemon calls ${String(key)}() without guards or access handlers. Check the caller with a scope or in the method itself, in a class without guards.`;
    }
  }
}

/** Whether `guards` has this class, a subclass, or an instance of either. */
function includes(guards: readonly object[], type: Type): boolean {
  return guards.some(
    (guard) =>
      guard === type || guard instanceof type || Reflect.get(guard, 'prototype') instanceof type,
  );
}

function namesOf(
  handlers: ServedClass['handlers'],
  isIncluded: (method: object) => boolean,
): string {
  return [...handlers]
    .flatMap(([name, method]) => (isIncluded(method) ? `${name}()` : []))
    .join(', ');
}
