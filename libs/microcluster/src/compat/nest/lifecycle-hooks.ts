/** Intercepts Nest's lifecycle hooks, and controls the order in which Nest runs the hooks of modules. */
import type { Type } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { instancesOf, wrappersOf, type InstanceWrapper } from './container.js';

export const STARTUP_HOOKS = ['onModuleInit', 'onApplicationBootstrap'];
export const SHUTDOWN_HOOKS = [
  'onModuleDestroy',
  'beforeApplicationShutdown',
  'onApplicationShutdown',
];

/** The provider, controller or module that implements a lifecycle hook. */
export interface HookOwner {
  readonly name: string;
  /** Whether this owner is `other`, or injects it directly or transitively. */
  dependsOn(other: HookOwner): boolean;
}

/** Runs one lifecycle hook by invoking `call`. Nest awaits the result. */
export type RunHook = (owner: HookOwner, method: string, call: () => unknown) => Promise<void>;

/** The lifecycle hooks to wrap. */
export interface HookSelection {
  readonly modules: ModulesContainer;
  /** The module whose hooks start and stop the daemon. They are not wrapped. */
  readonly except: Type;
  readonly methods: readonly string[];
  /** The hooks of an instance that fails this test never run. */
  readonly isActive: (instance: object) => boolean;
}

/**
 * Makes Nest run the startup hooks of `target` before those of every other module, and its shutdown hooks last.
 *
 * Nest orders modules by their `hooksPriority`, which early releases of version 12 lack, and then by their distance
 * from the root. Among global modules, the order of imports would otherwise decide whether a queue consumer stops
 * before the database closes.
 */
export function startFirstAndStopLast(modules: ModulesContainer, target: Type): void {
  for (const module of modules.values()) {
    if (module.metatype !== target) continue;
    module.distance = Infinity;
    // Ignore the priority that Nest assigns just before the first hook.
    Object.defineProperty(module, 'hooksPriority', {
      configurable: true,
      get: () => Infinity,
      set() {},
    });
  }
}

/** Makes Nest call the selected hooks through `run`. */
export function wrapHooks(selection: HookSelection, run: RunHook): void {
  const { modules, except, methods, isActive } = selection;
  const wrappers = new Map<object, InstanceWrapper>();
  for (const module of modules.values()) {
    if (module.metatype === except) continue;
    for (const wrapper of wrappersOf(module)) {
      for (const instance of instancesOf(wrapper)) wrappers.set(instance, wrapper);
    }
  }
  for (const [instance, wrapper] of wrappers) {
    for (const method of methods) {
      if (isActive(instance)) wrap(instance, method, new NestProvider(wrapper), run);
      else disable(instance, method);
    }
  }
}

/** The replacement stays, because Nest calls a hook once for each module that provides the instance. */
function disable(instance: object, method: string): void {
  if (typeof Reflect.get(instance, method) !== 'function') return;
  Reflect.defineProperty(instance, method, {
    configurable: true,
    writable: true,
    value: () => undefined,
  });
}

/** The replacement restores the original method when Nest calls it, so that a test's spy stays in place. */
function wrap(instance: object, method: string, owner: HookOwner, run: RunHook): void {
  const hook: unknown = Reflect.get(instance, method);
  if (typeof hook !== 'function') return;
  const original = Reflect.getOwnPropertyDescriptor(instance, method);
  Reflect.defineProperty(instance, method, {
    configurable: true,
    writable: true,
    value: (...args: unknown[]) => {
      Reflect.deleteProperty(instance, method);
      if (original !== undefined) Reflect.defineProperty(instance, method, original);
      return run(owner, method, () => Reflect.apply(hook, instance, args));
    },
  });
}

class NestProvider implements HookOwner {
  constructor(private readonly wrapper: InstanceWrapper) {}

  get name(): string {
    return String(this.wrapper.name);
  }

  dependsOn(other: HookOwner): boolean {
    if (!(other instanceof NestProvider)) return false;
    const seen = new Set([this.wrapper]);
    // A breadth-first search: the loop also visits the wrappers that it adds.
    for (const wrapper of seen) {
      if (wrapper === other.wrapper) return true;
      for (const injected of dependenciesOf(wrapper)) seen.add(injected);
    }
    return false;
  }
}

function dependenciesOf(wrapper: InstanceWrapper): InstanceWrapper[] {
  const properties = wrapper.getPropertiesMetadata() ?? [];
  // Despite its type, the list has a hole for each `@Optional()` dependency that was not resolved.
  const injected: (InstanceWrapper | undefined)[] = [
    ...(wrapper.getCtorMetadata() ?? []),
    ...properties.map((property) => property.wrapper),
  ];
  return injected.filter((dependency) => dependency !== undefined);
}
