/** Finds the application's controllers and entities, which the daemon needs before it starts. */
import type { Type } from '@nestjs/common';
import type { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { getRepositoryToken } from '@nestjs/typeorm';
import { getMetadataArgsStorage } from 'typeorm';
import { isProvided, providerInstances, wrappersOf } from '../compat/nest/container.js';

/** All controller classes of the application. */
export function controllersIn(discovery: DiscoveryService): readonly Type[] {
  return discovery
    .getControllers()
    .map(({ metatype }) => metatype)
    .filter((found) => isClass(found));
}

/** The classes of all providers and controllers. This works before they are instantiated, so it lacks those of factories. */
export function declaredClasses(modules: ModulesContainer): readonly Type[] {
  return [...modules.values()]
    .flatMap(wrappersOf)
    .map(({ metatype, instance }): unknown => metatype ?? Object(instance).constructor)
    .filter((found) => isClass(found));
}

/** Like {@link declaredClasses}, with the classes of the providers that factories have created. */
export function applicationClasses(modules: ModulesContainer, discovery: DiscoveryService): Type[] {
  const created = [...providerInstances(discovery)].map(
    (instance): unknown => Object.getPrototypeOf(instance)?.constructor,
  );
  return [...new Set([...declaredClasses(modules), ...created.filter((found) => isClass(found))])];
}

/** The entities that are registered with `TypeOrmModule.forFeature()`, recognized by their repository providers. */
export function featureEntities(modules: ModulesContainer): readonly Type[] {
  return getMetadataArgsStorage()
    .tables.map(({ target }) => target)
    .filter((target) => isClass(target))
    .filter((target) => isProvided(modules, getRepositoryToken(target)));
}

function isClass(found: unknown): found is Type {
  return typeof found === 'function' && found.prototype !== undefined;
}
