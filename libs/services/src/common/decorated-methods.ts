/** Declares and finds the methods that a service calls. */
import 'reflect-metadata';
import { Inject, Logger, type Type } from '@nestjs/common';
import type { DiscoveryService } from '@nestjs/core';
import { hasNestSchedule } from './compat/nest-schedule.js';
import { ServiceError } from './service-error.js';

/** A decorator that accepts only methods that can be called with a `Context`. */
export type ContextDecorator<Context> = <Method extends (context: Context) => unknown>(
  target: object,
  key: string,
  descriptor: TypedPropertyDescriptor<Method>,
) => void;

/** A decorated method, bound to its instance. */
export interface DecoratedMethod<Options, Context> {
  readonly options: Options;
  /** `Class.method`. */
  readonly label: string;
  /** The unbound function, which holds the metadata of other decorators. */
  readonly method: object;
  readonly call: (context: Context) => Promise<unknown>;
}

/** A subclass's version of a decorated method. */
export interface Override {
  readonly method: object;
  /** Whether it has a decorator that makes a service or Nest's scheduler call it. */
  readonly hasTrigger: boolean;
}

/** Marks the methods of all kinds. */
const DECORATED = Symbol.for('@microcluster/services:decorated');

/** One kind of decorated method. */
export class MethodKind<Options, Context> {
  /**
   * A decorated class injects this token, so that the application fails to start without the service's module instead
   * of silently skipping the method. Nest prints the token in that error.
   */
  readonly token: string;
  private readonly metadataKey: symbol;

  /** @param isReplacedBy whether a method's overrides, the most derived one first, cancel its decorator */
  constructor(
    private readonly decorator: string,
    module: string,
    private readonly isReplacedBy = (overrides: readonly Override[]): boolean =>
      overrides.some(({ hasTrigger }) => hasTrigger),
  ) {
    this.token = `${module}.forRoot(), which @${decorator}() needs`;
    this.metadataKey = Symbol.for(`@microcluster/services:${decorator}`);
  }

  declare(options: Options): (target: object, key: string) => void {
    return (target, key) => {
      const declared = this.declaredOn(target);
      if (declared.length === 0) Inject(this.token)(target, this.metadataKey);
      const others = declared.filter((entry) => entry.key !== key || entry.target === target);
      Reflect.defineMetadata(this.metadataKey, [...others, { target, key, options }], target);
      Reflect.defineMetadata(DECORATED, true, target, key);
    };
  }

  /** Whether the method has the decorator in the instance's class or in a base class. */
  isDeclared(instance: object, key: string): boolean {
    return this.declaredOn(instance).some((entry) => entry.key === key);
  }

  /** The methods that {@link find} will return for instances of `classes`. */
  declaredBy(
    classes: readonly Type[],
  ): Pick<DecoratedMethod<Options, Context>, 'options' | 'label'>[] {
    return classes.flatMap(({ name, prototype }) =>
      this.declaredOn(prototype)
        .filter(
          ({ target, key }) =>
            !this.isReplacedBy(overridesOf(Object.create(prototype), target, key)),
        )
        .map(({ key, options }) => ({ options, label: `${name}.${key}` })),
    );
  }

  /**
   * @param nameOf the name that identifies a method in the cluster
   * @throws ServiceError `MISUSE` if a class is request-scoped, or two methods have the same name
   */
  find(
    discovery: DiscoveryService,
    nameOf: (method: DecoratedMethod<Options, Context>) => string,
  ): Map<string, DecoratedMethod<Options, Context>> {
    const found = new Map<string, DecoratedMethod<Options, Context>>();
    for (const instance of this.instances(discovery)) {
      for (const { target, key, options } of this.declaredOn(instance)) {
        const method: (context: Context) => unknown = Reflect.get(instance, key);
        const label = `${instance.constructor.name}.${key}`;
        if (this.isReplacedBy(overridesOf(instance, target, key))) {
          new Logger('ClusterServices').warn(
            `The decorators of ${target.constructor.name}.${key}(), such as @${this.decorator}(), do not apply to its override ${label}(). To keep them, repeat them on the override`,
          );
          continue;
        }
        const entry = {
          options,
          label,
          method,
          call: async (context: Context) => method.call(instance, context),
        };
        const name = nameOf(entry);
        const other = found.get(name);
        if (other !== undefined) {
          throw new ServiceError(
            'MISUSE',
            `${other.label}() and ${label}() both use @${this.decorator}() with the name "${name}". Rename one, and list each class as a provider of only one module`,
          );
        }
        found.set(name, entry);
      }
    }
    return found;
  }

  private instances(discovery: DiscoveryService): Set<object> {
    const instances = new Set<object>();
    for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
      const instance: unknown = wrapper.instance;
      if (typeof instance !== 'object' || instance === null) continue;
      if (this.declaredOn(instance).length === 0) continue;
      if (!wrapper.isDependencyTreeStatic() || wrapper.isTransient) {
        throw new ServiceError(
          'MISUSE',
          `${instance.constructor.name} uses @${this.decorator}(), but is request-scoped or transient. Move the method to a provider with the default scope`,
        );
      }
      instances.add(instance);
    }
    return instances;
  }

  private declaredOn(
    object: object,
  ): readonly { readonly target: object; readonly key: string; readonly options: Options }[] {
    return Reflect.getMetadata(this.metadataKey, object) ?? [];
  }
}

/** The overrides of `base[key]` that `object` inherits, the most derived one first. */
function overridesOf(object: object, base: object, key: string): Override[] {
  const prototype: object = Object.getPrototypeOf(object);
  if (!Object.prototype.isPrototypeOf.call(base, prototype)) return [];
  const earlier = overridesOf(prototype, base, key);
  const method: unknown = Object.getOwnPropertyDescriptor(prototype, key)?.value;
  if (typeof method !== 'function') return earlier;
  const hasTrigger = Reflect.hasOwnMetadata(DECORATED, prototype, key) || hasNestSchedule(method);
  return [{ method, hasTrigger }, ...earlier];
}
