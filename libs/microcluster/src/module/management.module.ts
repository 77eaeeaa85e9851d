/** The module that `MicroclusterModule.forManagement()` returns. It only holds the declaration. */
import { Module, type DynamicModule } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { providedValues } from '../compat/nest/container.js';
import type { ManagementDefaults } from '../settings/management-settings.js';

const MANAGEMENT_DEFAULTS = Symbol('management-defaults');

@Module({})
export class MicroclusterManagementModule {
  static with(defaults: ManagementDefaults): DynamicModule {
    return {
      module: MicroclusterManagementModule,
      providers: [{ provide: MANAGEMENT_DEFAULTS, useValue: defaults }],
    };
  }
}

/** What the application's modules declare. A lazily loaded module cannot add to it. */
export function declaredManagement(modules: ModulesContainer): ManagementDefaults[] {
  return providedValues<ManagementDefaults>(modules, MANAGEMENT_DEFAULTS);
}
