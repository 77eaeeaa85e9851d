import { expand, MicroclusterModule, RunsOnWitness, type FeatureOptions } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { ServicesCommonModule } from '../common/common.module.js';
import { QueueCoreModule } from '../queue/queue.module.js';
import { ChangeFeed } from './change-feed.js';
import { ChangeHandlers } from './change-handlers.js';
import { ChangeLog, createLog } from './change-log.js';
import { ChangeNotices } from './change-notices.js';
import { ChangesOperations } from './changes.operations.js';
import { afterImport, CleanupHolds, createHolds, HOLDS_TABLE } from './cleanup-holds.js';
import { CleanupOperations } from './cleanup.operations.js';
import { CHANGE_HANDLERS, EXTERNAL_KEYS, RECONCILERS } from './decorators.js';
import { replaceRefusals } from './evictions.js';
import { HandlerWaiter } from './handler-waiter.js';
import { createReleases, MemberReleases, RELEASES_TABLE } from './member-releases.js';
import { OrphanedKeys } from './orphaned-keys.js';
import { createReconcilers, ReconcilerJobs, RECONCILERS_TABLE } from './reconciler-jobs.js';
import { ReconcilerLoops } from './reconciler-loops.js';
import { ReconcilerWaiter } from './reconciler-waiter.js';
import { Reconcilers } from './reconcilers.js';
import { beforeRestore } from './restored-keys.js';
import { SelfTriggers } from './self-triggers.js';
import { migrationNotes } from './suggested-watch.js';
import { LOG } from './triggers.js';
import { checkSchema } from './watch-problems.js';
import { beforeMigrations } from './watch-table.js';
import { WatchedTables } from './watched-tables.js';

/** Does nothing itself. As a pending migration, it makes `beforeMigrations` derive the triggers for evictions. */
async function logEvictions(): Promise<void> {}

export const CHANGES_FEATURE: FeatureOptions = {
  name: 'changes',
  migrations: [
    createLog,
    createReconcilers,
    expand(createReleases),
    expand(createHolds),
    expand(logEvictions),
  ],
  // Exclude these tables, because a restore begins a new epoch, in which no earlier position is valid.
  excludeFromBackup: [LOG, RECONCILERS_TABLE, RELEASES_TABLE],
  exemptFromMemoryLimit: [RECONCILERS_TABLE, RELEASES_TABLE, HOLDS_TABLE],
  beforeMigrations,
  beforeRestore,
  afterImport,
  replaceRefusals,
  checkSchema,
  migrationNotes,
};

const TOKENS = [RECONCILERS.token, CHANGE_HANDLERS.token, EXTERNAL_KEYS.token];

/** A static module, so that a library and the application can both call `forRoot()`. */
@RunsOnWitness()
@Module({
  imports: [ServicesCommonModule, QueueCoreModule, MicroclusterModule.forFeature(CHANGES_FEATURE)],
  providers: [
    ...TOKENS.map((provide) => ({ provide, useValue: true })),
    WatchedTables,
    ChangeLog,
    ChangeNotices,
    ChangeFeed,
    ChangeHandlers,
    ReconcilerJobs,
    ReconcilerLoops,
    Reconcilers,
    SelfTriggers,
    OrphanedKeys,
    CleanupHolds,
    MemberReleases,
    HandlerWaiter,
    ReconcilerWaiter,
    ChangesOperations,
    CleanupOperations,
  ],
  exports: [ChangeFeed, ...TOKENS],
})
class ChangesCoreModule {}

/** Provides `ChangeFeed` to all modules, and runs `@Reconcile()` and `@OnChange()` methods. */
@Module({})
export class ClusterChangesModule {
  static forRoot(): DynamicModule {
    return {
      module: ClusterChangesModule,
      global: true,
      imports: [ChangesCoreModule],
      exports: [ChangesCoreModule],
    };
  }
}
