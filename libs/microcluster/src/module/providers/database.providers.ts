/** Providers for the data sources, the schema and the cluster's own tables. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { DqliteDataSource } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { DataSource, EntityManager } from 'typeorm';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { WriteLabels } from '../../database/application/write-labels.js';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { EventLog } from '../../operations/events/event-log.js';
import { buildExtensions } from '../../protocol/extensions.js';
import { Features } from '../../settings/features.js';
import { extensionName } from '../../settings/migration-marks.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { createApplicationDataSource, createInternalDataSource } from '../data-sources.js';
import { declaredFeatures } from '../feature.module.js';
import { provide } from './provide.js';
import { INTERNAL_DATA_SOURCE } from './tokens.js';

export const DATABASE_PROVIDERS: Provider[] = [
  EngineSlot,
  WriteLabels,
  UpgradeNotices,
  provide(Features, { modules: ModulesContainer }, ({ modules }) => declaredFeatures(modules)),
  provide(DaemonState, { args: DAEMON_ARGS }, ({ args }) => new DaemonState(args.logger)),
  provide(
    LifecycleHookGate,
    { args: DAEMON_ARGS },
    ({ args }) => new LifecycleHookGate(args.logger),
  ),
  provide(
    INTERNAL_DATA_SOURCE,
    { args: DAEMON_ARGS, slot: EngineSlot, modules: ModulesContainer },
    createInternalDataSource,
  ),
  provide(
    ApplicationDataSource,
    {
      args: DAEMON_ARGS,
      slot: EngineSlot,
      modules: ModulesContainer,
      hookGate: LifecycleHookGate,
      lifecycle: DaemonState,
      labels: WriteLabels,
      // Unused, but must be created first: TypeORM binds Active Record entities to the last data source created.
      internal: INTERNAL_DATA_SOURCE,
    },
    createApplicationDataSource,
  ),
  { provide: DqliteDataSource, useExisting: ApplicationDataSource },
  { provide: DataSource, useExisting: ApplicationDataSource },
  provide(
    EntityManager,
    { application: ApplicationDataSource },
    ({ application }) => application.manager,
  ),
  provide(
    UpgradeCoordinator,
    {
      args: DAEMON_ARGS,
      dataSource: INTERNAL_DATA_SOURCE,
      application: ApplicationDataSource,
      notices: UpgradeNotices,
      events: EventLog,
      features: Features,
    },
    ({ args, dataSource, application, notices, events, features }) =>
      new UpgradeCoordinator(
        args,
        dataSource,
        { internal: INTERNAL_VERSION, external: args.migrations.length },
        buildExtensions(args.apiExtensions.map(extensionName)),
        notices,
        application,
        (member, from, to) => {
          events.append({ type: 'schema-upgraded', time: currentDate(), member, from, to });
        },
        features,
      ),
  ),
  provide(
    CoreTables,
    { args: DAEMON_ARGS, dataSource: INTERNAL_DATA_SOURCE, lifecycle: DaemonState },
    ({ args, dataSource, lifecycle }) =>
      new CoreTables(dataSource, () => lifecycle.databaseStatus(), args.timeouts.ready),
  ),
];
