/** Finds the lifecycle hooks that Nest is about to call, and makes Nest call them through `StartHooks`. */
import type { Type } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import type { HookOwner } from './start-hook.js';

/** What Nest knows about a provider, a controller or a module. */
type Wrapper = NonNullable<ReturnType<NestModule['providers']['get']>>;
type NestModule = NonNullable<ReturnType<ModulesContainer['get']>>;

/** Where a module keeps the instances that may have hooks. */
const COLLECTIONS = ['providers', 'controllers', 'injectables', 'middlewares'] as const;

export const START_HOOKS = ['onModuleInit', 'onApplicationBootstrap'];
export const SHUTDOWN_HOOKS = [
  'onModuleDestroy',
  'beforeApplicationShutdown',
  'onApplicationShutdown',
];

/** Runs one hook by calling `call`. Nest awaits the result. */
type RunHook = (owner: HookOwner, method: string, call: () => unknown) => Promise<void>;

/** Which hooks to wrap. */
export interface HookSelection {
  readonly modules: ModulesContainer;
  /** The module whose hooks start and stop the daemon. */
  readonly except: Type;
  readonly methods: readonly string[];
}

/** Makes Nest call the selected hooks through `run`. */
export function wrapHooks({ modules, except, methods }: HookSelection, run: RunHook): void {
  const found = new Map<object, Wrapper>();
  for (const module of modules.values()) {
    if (module.metatype === except) continue;
    for (const wrapper of COLLECTIONS.flatMap((name) => [...module[name].values()])) {
      for (const instance of instancesOf(wrapper)) found.set(instance, wrapper);
    }
  }
  for (const [instance, wrapper] of found) {
    for (const method of methods) wrap(instance, method, new NestProvider(wrapper), run);
  }
}

/** Those whose hooks Nest calls: not what exists for each request, or has another name elsewhere. */
function instancesOf(wrapper: Wrapper): object[] {
  if (wrapper.isAlias || !wrapper.isDependencyTreeStatic()) return [];
  const instances: unknown[] = wrapper.isTransient
    ? wrapper.getStaticTransientInstances().map((made) => made?.instance)
    : [wrapper.instance];
  return instances.filter(hasMembers);
}

function hasMembers(value: unknown): value is object {
  return (typeof value === 'object' && value !== null) || typeof value === 'function';
}

/** Until Nest calls the hook: afterwards the object is what it was, also for a test that watches it. */
function wrap(instance: object, method: string, owner: HookOwner, run: RunHook): void {
  const hook: unknown = Reflect.get(instance, method);
  if (typeof hook !== 'function') return;
  const own = Reflect.getOwnPropertyDescriptor(instance, method);
  Reflect.defineProperty(instance, method, {
    configurable: true,
    writable: true,
    value: (...args: unknown[]) => {
      Reflect.deleteProperty(instance, method);
      if (own !== undefined) Reflect.defineProperty(instance, method, own);
      return run(owner, method, () => Reflect.apply(hook, instance, args));
    },
  });
}

class NestProvider implements HookOwner {
  constructor(private readonly wrapper: Wrapper) {}

  get name(): string {
    return String(this.wrapper.name);
  }

  needs(other: HookOwner): boolean {
    if (!(other instanceof NestProvider)) return false;
    const seen = new Set([this.wrapper]);
    // Grows while it is gone through.
    for (const wrapper of seen) {
      if (wrapper === other.wrapper) return true;
      for (const injected of dependenciesOf(wrapper)) seen.add(injected);
    }
    return false;
  }
}

function dependenciesOf(wrapper: Wrapper): Wrapper[] {
  const properties = wrapper.getPropertiesMetadata() ?? [];
  // Despite its type, the list has a hole for each `@Optional()` dependency that was not resolved.
  const injected: (Wrapper | undefined)[] = [
    ...(wrapper.getCtorMetadata() ?? []),
    ...properties.map((property) => property.wrapper),
  ];
  return injected.filter((dependency) => dependency !== undefined);
}
