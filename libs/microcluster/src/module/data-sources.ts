/** Creates the daemon's two data sources, which share the application's entities and TypeORM options. */
import type { ModulesContainer } from '@nestjs/core';
import type { DqliteDataSource } from '@microcluster/dqlite';
import { suggestPortedFrom } from '@microcluster/dqlite/internal';
import { DataSource } from 'typeorm';
import type { LifecycleHookGate } from '../cluster/hooks/lifecycle-hook-gate.js';
import type { DaemonState } from '../cluster/member/daemon-state.js';
import { isProvidedByTypeOrmRoot } from '../compat/nest/container.js';
import {
  ApplicationDataSource,
  type DataSourceSettings,
} from '../database/application/application-data-source.js';
import { GatedEngine } from '../database/application/gated-engine.js';
import type { WriteLabels } from '../database/application/write-labels.js';
import type { EngineSlot } from '../database/engine/engine-slot.js';
import { InternalDataSource } from '../database/sql/internal-data-source.js';
import { MicroclusterError } from '../errors/microcluster-error.js';
import type { ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { featureEntities } from './application-classes.js';
import { declaredFeatures } from './feature.module.js';

const TOO_EARLY =
  'the application is not initialized: use it in onModuleInit, not in a constructor or a provider factory';

/** The dependencies of both data sources. */
export interface DataSourceDeps {
  readonly args: Pick<ParsedDaemonArgs, 'typeorm' | 'entities' | 'logger'>;
  readonly slot: EngineSlot;
  readonly modules: ModulesContainer;
}

/** Creates the data source that the framework and migrations use. */
export async function createInternalDataSource(deps: DataSourceDeps): Promise<DqliteDataSource> {
  const settings = settingsOf(deps);
  if (settings.entities?.length !== 0) rejectSecondDatabase(deps.modules);
  return new InternalDataSource({
    ...settings,
    engine: deps.slot.withPriority,
  }).buildMetadatasEarly();
}

/** Creates the application's data source, whose queries are gated until the database is open. */
export async function createApplicationDataSource(
  deps: DataSourceDeps & {
    readonly hookGate: LifecycleHookGate;
    readonly lifecycle: DaemonState;
    readonly labels: WriteLabels;
  },
): Promise<ApplicationDataSource> {
  const { slot, hookGate, lifecycle, labels } = deps;
  const gate = new GatedEngine({
    engine: slot.current,
    labels,
    admits: (signal) => hookGate.admits(signal),
    waitInBackground: (reason, signal) => hookGate.waitInBackground(reason, signal),
    reason: () => (hookGate.beforeHooks ? TOO_EARLY : lifecycle.databaseStatus().text),
  });
  const dataSource = await ApplicationDataSource.create(gate, settingsOf(deps));
  suggestPortedFrom(dataSource, (advice) =>
    deps.args.logger.warn({ event: 'ported-from-missing', advice }),
  );
  return dataSource;
}

function settingsOf({ args, modules }: DataSourceDeps): DataSourceSettings {
  const { autoLoadEntities, ...options } = args.typeorm;
  const loaded = autoLoadEntities === true ? featureEntities(modules) : [];
  const declared = declaredFeatures(modules).all.flatMap(({ entities }) => entities);
  return { ...options, entities: [...new Set([...args.entities, ...loaded, ...declared])] };
}

/**
 * Detects a leftover `TypeOrmModule.forRoot()` in an application that was moved to a cluster.
 *
 * With two default data sources, the order of imports would decide which database a repository uses. Named data sources
 * are allowed. The caller skips this check if the application has no entities in the cluster.
 *
 * @throws MicroclusterError `DATABASE_TWICE`
 */
function rejectSecondDatabase(modules: ModulesContainer): void {
  if (isProvidedByTypeOrmRoot(modules, DataSource))
    throw new MicroclusterError('DATABASE_TWICE', {});
}
