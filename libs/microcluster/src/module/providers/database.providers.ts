/** Providers for the data sources, the schema and the cluster's own tables. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { DqliteDataSource } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { DataSource, EntityManager } from 'typeorm';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { SchemaGate } from '../../cluster/upgrade/schema-gate.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { INTERNAL_VERSION } from '../../database/schema/core-schema.js';
import { EventLog } from '../../operations/events/event-log.js';
import { buildExtensions } from '../../protocol/extensions.js';
import { Features } from '../../settings/features.js';
import { extensionName } from '../../settings/migration-marks.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { createApplicationDataSource, createInternalDataSource } from '../data-sources.js';
import { declaredFeatures } from '../feature.module.js';

/** Token of the data source that the framework and migrations use. Applications cannot inject it. */
export const INTERNAL_DATA_SOURCE = Symbol('internal data source');

export const DATABASE_PROVIDERS: Provider[] = [
  EngineSlot,
  UpgradeNotices,
  { provide: Features, inject: [ModulesContainer], useFactory: declaredFeatures },
  {
    provide: DaemonState,
    inject: [DAEMON_ARGS],
    useFactory: (args: ParsedDaemonArgs) => new DaemonState(args.logger),
  },
  {
    provide: LifecycleHookGate,
    inject: [DAEMON_ARGS],
    useFactory: (args: ParsedDaemonArgs) => new LifecycleHookGate(args.logger),
  },
  {
    provide: INTERNAL_DATA_SOURCE,
    inject: [DAEMON_ARGS, EngineSlot, ModulesContainer],
    useFactory: (args: ParsedDaemonArgs, slot: EngineSlot, modules: ModulesContainer) =>
      createInternalDataSource({ args, slot, modules }),
  },
  {
    provide: ApplicationDataSource,
    inject: [
      DAEMON_ARGS,
      EngineSlot,
      ModulesContainer,
      LifecycleHookGate,
      DaemonState,
      // Unused, but must be created first: TypeORM binds Active Record entities to the last data source created.
      INTERNAL_DATA_SOURCE,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      slot: EngineSlot,
      modules: ModulesContainer,
      hookGate: LifecycleHookGate,
      life: DaemonState,
    ) => createApplicationDataSource({ args, slot, modules, hookGate, life }),
  },
  { provide: DqliteDataSource, useExisting: ApplicationDataSource },
  { provide: DataSource, useExisting: ApplicationDataSource },
  {
    provide: EntityManager,
    inject: [ApplicationDataSource],
    useFactory: (application: ApplicationDataSource) => application.manager,
  },
  {
    provide: SchemaGate,
    inject: [
      DAEMON_ARGS,
      INTERNAL_DATA_SOURCE,
      ApplicationDataSource,
      UpgradeNotices,
      EventLog,
      Features,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      dataSource: DqliteDataSource,
      application: ApplicationDataSource,
      notices: UpgradeNotices,
      events: EventLog,
      features: Features,
    ) =>
      new SchemaGate(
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
  },
  {
    provide: ClusterRecords,
    inject: [DAEMON_ARGS, INTERNAL_DATA_SOURCE, DaemonState],
    useFactory: (args: ParsedDaemonArgs, dataSource: DqliteDataSource, life: DaemonState) =>
      new ClusterRecords(dataSource, () => life.databaseStatus(), args.timeouts.ready),
  },
];
