/** What a member does when its release has an update that the data does not allow. */
import type { LoggerService } from '@nestjs/common';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { blamesUpdate } from '../../database/update-trial/blames-update.js';
import { WAIT_LIMIT } from './await-upgrade.js';
import type { FailedUpdates } from './failed-updates.js';
import type { UpgradeNotices } from './upgrade-notices.js';

/** An update that has failed is tried again after a pause that doubles, up to this, milliseconds. */
const LONGEST_PAUSE = 10 * 60_000;

export interface UntilPossibleDeps {
  /** The versions of our release. */
  readonly release: SchemaVersions;
  readonly failed: Pick<FailedUpdates, 'areOf' | 'remember' | 'forget'>;
  readonly notices: UpgradeNotices;
  readonly logger: Pick<LoggerService, 'error'>;
}

/**
 * Calls `upgrade` until it succeeds. The first failure of a release ends the start, so that whoever installs it sees that
 * and goes back, or stops there. If it is started again all the same, it stays: the cluster needs it as a node of the
 * database, and would lose its majority if two members ended again and again.
 *
 * @param upgrade is told whether the updates of this release have failed before
 * @param waiting told why it waits, without the words of the database: clients are told it, too
 * @throws SchemaUpdateError the first failure; whatever else `upgrade` rejects with; the reason of `signal`
 */
export async function untilPossible(
  { release, failed, notices, logger }: UntilPossibleDeps,
  upgrade: (hasFailed: boolean) => Promise<void>,
  signal: AbortSignal,
  waiting: (failure: string) => void,
): Promise<void> {
  for (let pauseMs = WAIT_LIMIT; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE)) {
    const { count } = notices;
    const hasFailed = await failed.areOf(release);
    try {
      await upgrade(hasFailed);
      await failed.forget();
      return;
    } catch (error) {
      if (!blamesUpdate(error)) throw error;
      if (!hasFailed) {
        await failed.remember(release);
        throw error;
      }
      logger.error({ event: 'schema-update-impossible', error: error.message, pauseMs });
      waiting(`update ${error.version} cannot be applied, and the log of this member says why`);
      await notices.wait(count, pauseMs, signal);
    }
  }
}
