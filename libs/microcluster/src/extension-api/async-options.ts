/** Lets a factory create a module's options, as in the `forRootAsync()` of Nest's modules. */
import type { DynamicModule, InjectionToken, OptionalFactoryDependency } from '@nestjs/common';
import { ConfigurationError } from '../errors/expected-failure.js';

/** The argument of a module's `forRootAsync()`. */
export interface AsyncModuleOptions<Options> {
  /** The modules that export the factory's arguments. Default: none. */
  readonly imports?: NonNullable<DynamicModule['imports']>;
  /** The injection tokens of the factory's arguments. Default: none. */
  readonly inject?: readonly (InjectionToken | OptionalFactoryDependency)[];
  /** Returns all options of the module. It runs while Nest creates the application, before the database opens. */
  readonly useFactory: (...args: never[]) => Options | Promise<Options>;
}

/** How a module provides its options. */
export interface OptionsProvider<Options> {
  /** Names the caller in error messages, such as `AuditModule.forRootAsync()`. */
  readonly method: string;
  /** The injection token of the result of {@link parse}. Nest cannot print a symbol in its error for a circular dependency. */
  readonly token: string;
  /** Validates the factory's result, and applies the defaults. */
  readonly parse: (options: Options) => unknown;
}

/**
 * Returns `module` with a provider that calls the application's factory. Use it for the `forRootAsync()` of a library.
 *
 * @example
 * withAsyncOptions({ module: AuditModule, providers: [Audit] }, options, {
 *   method: 'AuditModule.forRootAsync()',
 *   token: 'the options of AuditModule',
 *   parse: (given) => schema.parse(given),
 * })
 * @throws ConfigurationError if `options` lacks `useFactory`, or has a property that would be ignored
 */
export function withAsyncOptions<Options>(
  module: DynamicModule,
  options: AsyncModuleOptions<Options>,
  { method, token, parse }: OptionsProvider<Options>,
): DynamicModule {
  if (typeof options?.useFactory !== 'function') {
    throw new ConfigurationError(`${method} requires useFactory`);
  }
  const { imports = [], inject = [], useFactory, ...others } = options;
  const ignored = Object.keys(others);
  if (ignored.length > 0) {
    throw new ConfigurationError(
      `${method} accepts only imports, inject and useFactory, but got ${ignored.join(', ')}. Return the module's options from useFactory`,
    );
  }
  const create = async (...args: never[]): Promise<unknown> =>
    parse(requireOptions(await useFactory(...args), method));
  return {
    ...module,
    imports: [...(module.imports ?? []), ...imports],
    providers: [
      { provide: token, inject: [...inject], useFactory: create },
      ...(module.providers ?? []),
    ],
  };
}

/**
 * Rejects a missing result instead of using the defaults, because its usual cause is a misspelled key or a missing `return`.
 *
 * @throws ConfigurationError
 */
export function requireOptions<Options>(result: Options, method: string): Options {
  if (result !== undefined && result !== null) return result;
  throw new ConfigurationError(
    `The factory of ${method} returned ${String(result)}. Return an object with the options`,
  );
}
