/** Finds the decorated methods of the application's providers and controllers. */
import { withSqlOptions } from '@microcluster/dqlite';
import { Injectable } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { ActiveProviders } from '../cluster/hooks/active-providers.js';
import { LifecycleHookGate } from '../cluster/hooks/lifecycle-hook-gate.js';
import { Rebuild } from '../cluster/records/rebuild.js';
import { ConfigurationError } from '../errors/expected-failure.js';
import { restoreAwaited } from '../errors/restore-awaited.js';
import { witnessRejection } from '../errors/witness-rejection.js';
import { extensionsOf, type Extension } from './decorators.js';

/** A decorated method, bound to its instance. */
export type ExtensionMethod<Kind extends Extension['kind']> = Extension & {
  readonly kind: Kind;
  readonly instance: object;
  readonly runsBeforeRestore: boolean;
  readonly call: (...args: unknown[]) => Promise<unknown>;
};

/**
 * What a witness offers of providers that it has not started. An authenticator is not among them, because it might
 * accept any caller before it has loaded its keys.
 */
const FOR_OPERATORS = new Set<Extension['kind']>([
  'command',
  'management-route',
  'management-files',
]);

/** What the providers with `@RunsOnWitness()`, such as the console, offer while the cluster awaits a restore. */
const BEFORE_RESTORE = new Set<Extension['kind']>([
  'route',
  'management-route',
  'management-files',
  'authenticator',
]);

/** Operators and probes must get a response under overload, so the statements of these methods have priority. */
const WITH_PRIORITY = new Set<Extension['kind']>([
  'command',
  'management-route',
  'authenticator',
  'doctor',
  'readiness',
]);
/** Further concurrent calls of a method have none, so that a flood of them cannot starve heartbeats and leases. */
const MAX_PRIORITY_CALLS = 8;

type Call = ExtensionMethod<Extension['kind']>['call'];

function withPriority(call: Call): Call {
  let running = 0;
  return async (...args) => {
    if (running >= MAX_PRIORITY_CALLS) return call(...args);
    running += 1;
    try {
      return await withSqlOptions({ priority: true }, () => call(...args));
    } finally {
      running -= 1;
    }
  };
}

@Injectable()
export class ExtensionMethods {
  private found: readonly ExtensionMethod<Extension['kind']>[] | undefined;

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly active: ActiveProviders,
    private readonly rebuild: Rebuild,
    private readonly hookGate: LifecycleHookGate,
  ) {}

  /**
   * Call this only after Nest has created all providers.
   *
   * @throws TypeError if a decorated class is request-scoped
   */
  of<Kind extends Extension['kind']>(kind: Kind): ExtensionMethod<Kind>[] {
    this.found ??= this.scan();
    return this.found.filter((method): method is ExtensionMethod<Kind> => method.kind === kind);
  }

  /** Like {@link of}, without the methods that cannot be called because the cluster awaits a restore. */
  callable<Kind extends Extension['kind']>(kind: Kind): ExtensionMethod<Kind>[] {
    return this.of(kind).filter(
      (method) => method.runsBeforeRestore || !this.rebuild.awaitsRestore,
    );
  }

  private scan(): ExtensionMethod<Extension['kind']>[] {
    const instances = new Set<object>();
    for (const wrapper of [...this.discovery.getProviders(), ...this.discovery.getControllers()]) {
      const instance: unknown = wrapper.instance;
      if (typeof instance !== 'object' || instance === null) continue;
      const [first] = extensionsOf(instance);
      if (first === undefined) continue;
      if (!wrapper.isDependencyTreeStatic() || wrapper.isTransient) {
        throw new ConfigurationError(
          `The daemon cannot call ${instance.constructor.name}.${String(first.key)}(), because the class is ` +
            'request-scoped or transient. Move the method to a provider with the default scope',
        );
      }
      instances.add(instance);
    }
    const isActive = this.active.filter();
    const runsOnWitness = this.active.witnessFilter();
    return [...instances].flatMap((instance) =>
      extensionsOf(instance).flatMap(({ key, ...extension }) => {
        const isOffered = isActive(instance) || FOR_OPERATORS.has(extension.kind);
        const runsBeforeRestore = runsOnWitness(instance) && BEFORE_RESTORE.has(extension.kind);
        const invoke = async (...args: unknown[]): Promise<unknown> => {
          if (!isOffered) throw witnessRejection();
          const run = async (): Promise<unknown> =>
            Reflect.apply(Reflect.get(instance, key), instance, args);
          // Deliver a message, because its sender has started, and this member is about to.
          if (!this.rebuild.awaitsRestore || extension.kind === 'message') return run();
          if (!runsBeforeRestore) throw restoreAwaited();
          return this.hookGate.runWithPriority(run);
        };
        const call = WITH_PRIORITY.has(extension.kind) ? withPriority(invoke) : invoke;
        // A member route stays, so that its caller learns the reason.
        return isOffered || extension.kind === 'route'
          ? { ...extension, instance, runsBeforeRestore, call }
          : [];
      }),
    );
  }
}
