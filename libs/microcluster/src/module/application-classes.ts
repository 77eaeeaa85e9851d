/** Finds the application's controllers and entities, which the daemon needs before it starts. */
import type { Type } from '@nestjs/common';
import type { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { getRepositoryToken } from '@nestjs/typeorm';
import { getMetadataArgsStorage } from 'typeorm';
import { isProvided } from '../compat/nest/container.js';

/** All controller classes of the application. */
export function controllersIn(discovery: DiscoveryService): readonly Type[] {
  return discovery
    .getControllers()
    .map(({ metatype }) => metatype)
    .filter((found) => isClass(found));
}

/** The entities that are registered with `TypeOrmModule.forFeature()`, recognized by their repository providers. */
export function featureEntities(modules: ModulesContainer): readonly Type[] {
  return getMetadataArgsStorage()
    .tables.map(({ target }) => target)
    .filter((target) => isClass(target))
    .filter((target) => isProvided(modules, getRepositoryToken(target)));
}

function isClass(found: unknown): found is Type {
  return typeof found === 'function';
}
