/** Detects a leftover `TypeOrmModule.forRoot()` in an application that was moved to a cluster. */
import type { ModulesContainer } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { isProvidedByTypeOrmRoot } from '../compat/nest/container.js';
import { MicroclusterError } from '../errors/microcluster-error.js';

/**
 * With two default data sources, the order of imports would decide which database a repository uses. Named data sources
 * are allowed. The caller skips this check if the application has no entities in the cluster.
 *
 * @throws MicroclusterError `DATABASE_TWICE`
 */
export function rejectSecondDatabase(modules: ModulesContainer): void {
  if (isProvidedByTypeOrmRoot(modules, DataSource))
    throw new MicroclusterError('DATABASE_TWICE', {});
}
