/** The module that `MicroclusterModule.forFeature()` returns. It only holds the feature's declaration. */
import { Module, type DynamicModule } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { providedValues } from '../compat/nest/container.js';
import { Features, type Feature } from '../settings/features.js';
import { declaredClasses } from './application-classes.js';

const FEATURE = Symbol('feature');

@Module({})
export class MicroclusterFeatureModule {
  static with(feature: Feature): DynamicModule {
    return {
      module: MicroclusterFeatureModule,
      providers: [{ provide: FEATURE, useValue: feature }],
    };
  }
}

/** The features that the application's modules declare. A lazily loaded module cannot add one. */
export function declaredFeatures(modules: ModulesContainer): Features {
  return new Features(providedValues<Feature>(modules, FEATURE), declaredClasses(modules));
}
