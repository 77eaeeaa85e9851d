/** Finds classes of the application that the daemon has to know before it starts. */
import type { Type } from '@nestjs/common';
import type { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { getRepositoryToken } from '@nestjs/typeorm';
import { getMetadataArgsStorage } from 'typeorm';
import { isProvided } from '../compat/nest/container.js';

/** Every controller. */
export function controllersIn(discovery: DiscoveryService): readonly Type[] {
  return discovery
    .getControllers()
    .map(({ metatype }) => metatype)
    .filter((found) => isClass(found));
}

/** The entities that modules ask for by `TypeOrmModule.forFeature(...)`: those whose repository some module provides. */
export function featureEntities(modules: ModulesContainer): readonly Type[] {
  return getMetadataArgsStorage()
    .tables.map(({ target }) => target)
    .filter((target) => isClass(target))
    .filter((target) => isProvided(modules, getRepositoryToken(target)));
}

function isClass(found: unknown): found is Type {
  return typeof found === 'function';
}
