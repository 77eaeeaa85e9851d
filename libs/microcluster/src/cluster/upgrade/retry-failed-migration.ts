/** Handles a release whose migration fails on the cluster's data. */
import { backoffDelay } from '@microcluster/dqlite/internal/timers';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { isMigrationFault } from '../../database/migrations/dry-run/migration-fault.js';
import type { EventLogger } from '../../errors/log-events.js';
import { RECHECK_MS } from './await-upgrade.js';
import type { FailedMigrations } from './failed-migrations.js';
import type { UpgradeNotices } from './upgrade-notices.js';

/** The retry delay doubles up to this many milliseconds. */
const LONGEST_PAUSE = 10 * 60_000;

export function nextRetryDelay(previousMs: number): number {
  return backoffDelay(previousMs, LONGEST_PAUSE);
}

export interface MigrationRetryDeps {
  /** The versions of this member's release. */
  readonly release: SchemaVersions;
  readonly failed: Pick<FailedMigrations, 'includes' | 'remember' | 'forget'>;
  readonly notices: UpgradeNotices;
  readonly logger: Pick<EventLogger, 'error'>;
}

/**
 * Calls `upgrade` until it succeeds. A release's first failure fails the start, so that the operator notices and rolls
 * back or halts the rollout. If the release is started again anyway, it keeps running. The cluster needs its database
 * node, and would lose quorum if two members were in a crash loop.
 *
 * @param upgrade receives whether this release's migrations have failed before
 * @param waiting receives the reason for waiting. It omits the database's error message, because clients see it too.
 * @throws SchemaUpdateError for the first failure; any other error of `upgrade`; the reason of `signal`
 */
export async function retryFailedMigration(
  { release, failed, notices, logger }: MigrationRetryDeps,
  upgrade: (hasFailed: boolean) => Promise<void>,
  signal: AbortSignal,
  waiting: (failure: string) => void,
): Promise<void> {
  for (let pauseMs = RECHECK_MS; ; pauseMs = nextRetryDelay(pauseMs)) {
    const { count } = notices;
    const hasFailed = await failed.includes(release);
    try {
      await upgrade(hasFailed);
      await failed.forget();
      return;
    } catch (error) {
      if (!isMigrationFault(error)) throw error;
      if (!hasFailed) {
        await failed.remember(release);
        throw error;
      }
      logger.error({ event: 'schema-update-impossible', error: error.message, pauseMs });
      waiting(`update ${error.version} cannot be applied; see this member's log for the reason`);
      await notices.wait(count, pauseMs, signal);
    }
  }
}
