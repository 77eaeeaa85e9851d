/** Finds the entities that `TypeOrmModule.forFeature()` registers, but that the cluster's data source does not have. */
import type { ModulesContainer } from '@nestjs/core';
import { EntitySchema, getMetadataArgsStorage, type DataSource } from 'typeorm';
import { defaultRepositoryEntities } from '../../compat/nest/container.js';

export interface UnlistedEntities {
  readonly problems: string[];
  /** For the entities with `synchronize: false`, which need no migration. */
  readonly warnings: string[];
}

export function describeUnlistedEntities(
  modules: ModulesContainer,
  dataSource: DataSource,
): UnlistedEntities {
  const found: UnlistedEntities = { problems: [], warnings: [] };
  for (const entity of defaultRepositoryEntities(modules, dataSource)) {
    const table = getMetadataArgsStorage().tables.find(({ target }) => target === entity);
    const listed = dataSource.hasMetadata(entity) ? dataSource.getMetadata(entity) : undefined;
    // Compare the tables, because TypeORM falls back to any entity with the same class name.
    if (listed && (table === undefined || listed.tableMetadataArgs.name === table.name)) continue;
    const schema = entity instanceof EntitySchema ? entity.options : undefined;
    const options = schema ?? table;
    found[options?.synchronize === false ? 'warnings' : 'problems'].push(
      `The entity ${schema?.name ?? Object(entity).name} is registered with TypeOrmModule.forFeature(), but the ` +
        'database does not know it, so its repository cannot work. ' +
        `${options ? 'Add it' : 'Decorate it with @Entity(), and add it'} to the "entities" option of MicroclusterModule.`,
    );
  }
  return found;
}
