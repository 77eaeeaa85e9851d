/** The module that `MicroclusterModule.forManagement()` and `forManagementAsync()` return. It only holds the declaration. */
import { Module, type DynamicModule } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { providedValues } from '../compat/nest/container.js';
import { ConfigurationError } from '../errors/expected-failure.js';
import { withAsyncOptions, type AsyncModuleOptions } from '../extension-api/async-options.js';
import {
  parseManagementDefaults,
  type ManagementDefaults,
  type ManagementOptions,
} from '../settings/management-settings.js';
import { CREATED_MANAGEMENT } from './providers/tokens.js';

const MANAGEMENT_DEFAULTS = Symbol('management-defaults');
/** Takes the place of the options that a factory creates. */
const FROM_FACTORY = Symbol('from factory');

@Module({})
export class MicroclusterManagementModule {
  static with(options: ManagementOptions): DynamicModule {
    return {
      module: MicroclusterManagementModule,
      providers: [{ provide: MANAGEMENT_DEFAULTS, useValue: options }],
    };
  }

  /** The module is global, so that the daemon's providers can inject the factory's result and Nest waits for it. */
  static withFactory(options: AsyncModuleOptions<ManagementOptions>): DynamicModule {
    const module: DynamicModule = {
      module: MicroclusterManagementModule,
      global: true,
      providers: [{ provide: MANAGEMENT_DEFAULTS, useValue: FROM_FACTORY }],
      exports: [CREATED_MANAGEMENT],
    };
    return withAsyncOptions(module, options, {
      method: 'MicroclusterModule.forManagementAsync()',
      token: CREATED_MANAGEMENT,
      parse: (created) => created,
    });
  }
}

/**
 * What the application's modules declare. A lazily loaded module cannot add to it.
 *
 * An address often comes from an operator. It is therefore parsed during the startup, which reports a mistake without a
 * stack trace.
 *
 * @param created the value of `CREATED_MANAGEMENT`
 */
export function declaredManagement(
  modules: ModulesContainer,
  created: ManagementOptions | undefined,
): ManagementDefaults[] {
  const declared = providedValues<ManagementOptions | typeof FROM_FACTORY>(
    modules,
    MANAGEMENT_DEFAULTS,
  );
  if (declared.filter((options) => options === FROM_FACTORY).length > 1) {
    throw new ConfigurationError(
      'Two modules configure the management server with a factory. Call ConsoleModule.forRootAsync() or ' +
        'MicroclusterModule.forManagementAsync() only once, and use forManagement() elsewhere',
    );
  }
  return declared.map((options) => {
    if (options !== FROM_FACTORY) return parseManagementDefaults(options);
    if (created !== undefined) return parseManagementDefaults(created);
    // Nest skips an optional dependency that closes a cycle, instead of reporting the cycle.
    throw new ConfigurationError(
      'The factory of ConsoleModule.forRootAsync() or MicroclusterModule.forManagementAsync() has a circular ' +
        'dependency. Inject no provider that depends on the management server',
    );
  });
}
