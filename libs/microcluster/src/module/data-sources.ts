/** Makes the two data sources of a daemon, which share the entities and options of the application. */
import type { ModulesContainer } from '@nestjs/core';
import { DqliteDataSource } from '@microcluster/dqlite';
import type { StartHooks } from '../cluster/hooks/start-hooks.js';
import type { DaemonState } from '../cluster/member/daemon-state.js';
import {
  ApplicationDataSource,
  type DataSourceSettings,
} from '../database/application/application-data-source.js';
import { GatedEngine } from '../database/application/gated-engine.js';
import type { EngineSlot } from '../database/engine/engine-slot.js';
import type { ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { featureEntities } from './application-classes.js';
import { refuseOtherDatabase } from './refuse-other-database.js';

const TOO_EARLY =
  'the application is not initialised: use it in onModuleInit, not in a constructor or the factory of a provider';

/** What both work with. */
export interface DataSourceDeps {
  readonly args: Pick<ParsedDaemonArgs, 'typeorm' | 'entities'>;
  readonly slot: EngineSlot;
  readonly modules: ModulesContainer;
}

/** The framework's own, which migrations use, too. */
export async function makeOwnDataSource(deps: DataSourceDeps): Promise<DqliteDataSource> {
  const settings = settingsOf(deps);
  if (settings.entities?.length !== 0) refuseOtherDatabase(deps.modules);
  return new DqliteDataSource({ ...settings, engine: deps.slot.current }).buildMetadatasEarly();
}

/** The application's, which waits at a door until the database is open. */
export async function makeApplicationDataSource(
  deps: DataSourceDeps & { readonly startHooks: StartHooks; readonly life: DaemonState },
): Promise<ApplicationDataSource> {
  const { slot, startHooks, life } = deps;
  const gate = new GatedEngine({
    engine: slot.current,
    admits: (signal) => startHooks.admits(signal),
    waitInBackground: (reason, signal) => startHooks.waitInBackground(reason, signal),
    reason: () => (startHooks.areToCome ? TOO_EARLY : life.databaseStatus().text),
  });
  return ApplicationDataSource.create(gate, settingsOf(deps));
}

function settingsOf({ args, modules }: DataSourceDeps): DataSourceSettings {
  const { autoLoadEntities, ...options } = args.typeorm;
  const loaded = autoLoadEntities === true ? featureEntities(modules) : [];
  return { ...options, entities: [...new Set([...args.entities, ...loaded])] };
}
