/** The module that `MicroclusterModule.forManagement()` returns. It only holds the declaration. */
import { Module, type DynamicModule } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { providedValues } from '../compat/nest/container.js';
import {
  parseManagementDefaults,
  type ManagementDefaults,
  type ManagementOptions,
} from '../settings/management-settings.js';

const MANAGEMENT_DEFAULTS = Symbol('management-defaults');

@Module({})
export class MicroclusterManagementModule {
  static with(options: ManagementOptions): DynamicModule {
    return {
      module: MicroclusterManagementModule,
      providers: [{ provide: MANAGEMENT_DEFAULTS, useValue: options }],
    };
  }
}

/**
 * What the application's modules declare. A lazily loaded module cannot add to it.
 *
 * An address often comes from an operator. It is therefore parsed during the startup, which reports a mistake without a
 * stack trace.
 */
export function declaredManagement(modules: ModulesContainer): ManagementDefaults[] {
  return providedValues<ManagementOptions>(modules, MANAGEMENT_DEFAULTS).map(
    parseManagementDefaults,
  );
}
