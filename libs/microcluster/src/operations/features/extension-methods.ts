/** Finds the decorated methods of the application's providers and controllers. */
import { Injectable } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { extensionsOf, type Extension } from './decorators.js';

/** A decorated method, bound to its instance. */
export type ExtensionMethod<Kind extends Extension['kind']> = Extension & {
  readonly kind: Kind;
  readonly instance: object;
  readonly call: (...args: unknown[]) => Promise<unknown>;
};

@Injectable()
export class ExtensionMethods {
  private found: readonly ExtensionMethod<Extension['kind']>[] | undefined;

  constructor(private readonly discovery: DiscoveryService) {}

  /**
   * Call this only after Nest has created all providers.
   *
   * @throws TypeError if a decorated class is request-scoped
   */
  of<Kind extends Extension['kind']>(kind: Kind): ExtensionMethod<Kind>[] {
    this.found ??= this.scan();
    return this.found.filter((method): method is ExtensionMethod<Kind> => method.kind === kind);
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
    return [...instances].flatMap((instance) =>
      extensionsOf(instance).map(({ key, ...extension }) => ({
        ...extension,
        instance,
        call: async (...args: unknown[]): Promise<unknown> =>
          Reflect.apply(Reflect.get(instance, key), instance, args),
      })),
    );
  }
}
