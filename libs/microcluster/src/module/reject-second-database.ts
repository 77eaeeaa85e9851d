/** An application that has moved in may still import what opened its database before. */
import type { ModulesContainer } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { isProvidedByTypeOrmRoot } from '../compat/nest/container.js';
import { MicroclusterError } from '../errors/microcluster-error.js';

/**
 * Modules would get repositories of one database or the other, depending on the order of imports. Data sources with a
 * name of their own are no problem, nor is any where the application has no entities in the cluster.
 *
 * @throws MicroclusterError `DATABASE_TWICE`
 */
export function rejectSecondDatabase(modules: ModulesContainer): void {
  if (isProvidedByTypeOrmRoot(modules, DataSource))
    throw new MicroclusterError('DATABASE_TWICE', {});
}
