/** Runs a release's migrations on a copy of the database, while the cluster stays available. */
import { randomUUID } from 'node:crypto';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { DqliteDataSource, SqlEngine } from '@microcluster/dqlite';
import { performance } from '@microcluster/dqlite/internal/timers';
import { errorMessage } from '../../../errors/causes.js';
import type { EventLogger } from '../../../errors/log-events.js';
import { withScratchDirectory } from '../../../state/wipe.js';
import type { ContentsRecord } from '../../copy/contents.js';
import { readContents } from '../../copy/read-contents.js';
import { withConnection } from '../../sql/any-connection.js';
import { isMigrationFault } from './migration-fault.js';
import { readClusterLimits } from './cluster-limits.js';
import { withCopy } from './database-copy.js';
import type { DryRunResult } from './deleted-data.js';
import { DryRunProgress } from './dry-run-progress.js';
import { describeShortage, measureResources } from './copy-resources.js';

/** The dependencies of a dry run. */
export interface DryRunDeps {
  /** The directory in which the copy is created and then deleted. */
  readonly stateDir: string;
  /** The timeout of the whole dry run. 0 skips the dry run. */
  readonly timeoutMs: number;
  /** Bytes of disk space that must stay free. */
  readonly minimumFreeBytes: number;
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
  /** Applies the missing migrations to the copy, and closes its engine. */
  readonly apply: (
    copy: SqlEngine,
    progress: DryRunProgress,
    signal: AbortSignal,
  ) => Promise<DryRunResult>;
}

/**
 * Resolves if the migrations succeed, or if the dry run was inconclusive. The reason for skipping is logged.
 *
 * @param source the open database, which may lose its leader meanwhile
 * @throws SchemaUpdateError if a migration fails, or the abort reason of `signal`
 */
export async function dryRunMigrations(
  deps: DryRunDeps,
  source: DqliteDataSource,
  signal: AbortSignal,
): Promise<void> {
  const { stateDir, timeoutMs, minimumFreeBytes, logger } = deps;
  if (timeoutMs === 0) return;
  const began = performance.now();
  logger.log({ event: 'schema-trial-started' });
  const progress = new DryRunProgress((status) =>
    logger.log({ event: 'schema-trial-progress', ...status }),
  );
  const options = {
    signal: anySignal(signal, timeLimit(timeoutMs)),
    deadlineMs: timeoutMs,
    idempotent: true,
  };
  try {
    const { engine } = source.driver;
    const resources = await source.retrying(
      () => measureResources(stateDir, engine, minimumFreeBytes),
      options,
    );
    const shortage = describeShortage(resources);
    if (shortage !== undefined) {
      logger.warn({ event: 'schema-trial-skipped', reason: shortage });
      return;
    }
    const outcome = await source.retrying(
      () => copyAndApply(deps, engine, progress, options.signal),
      options,
    );
    if ('error' in outcome) throw outcome.error;
    const { applied, deleted } = outcome;
    logger.log({ event: 'schema-tried', ...applied, ms: Math.round(performance.now() - began) });
    if (deleted.length > 0) logger.warn({ event: 'schema-deletes-data', deleted });
  } catch (error) {
    signal.throwIfAborted();
    if (isMigrationFault(error)) throw error;
    const reason = errorMessage(error);
    logger.warn({ event: 'schema-trial-skipped', reason });
  } finally {
    progress.stop();
  }
}

/**
 * Throws only the errors of `sql`, which the caller retries. It returns those of the copy, because a node that the
 * kernel has killed looks like a lost leader, and would be killed again.
 */
async function copyAndApply(
  { stateDir, timeoutMs, apply }: DryRunDeps,
  sql: SqlEngine,
  progress: DryRunProgress,
  signal: AbortSignal,
): Promise<DryRunResult | { readonly error: unknown }> {
  const options = { signal, deadlineMs: timeoutMs };
  const limits =
    sql.name === 'dqlite' ? await readClusterLimits(sql, stateDir, options) : undefined;
  return withConnection(sql, signal, async (connection) => {
    // A read transaction sees one snapshot for as long as the copy takes, and blocks no writer.
    await connection.begin('deferred', options);
    let hasSourceFailed = false;
    const records = progress.copying(contents());
    return await withScratchDirectory(stateDir, randomUUID(), (directory) =>
      withCopy(
        directory,
        sql.name,
        records,
        signal,
        (copy) => apply(copy, progress, signal),
        limits,
      ),
    ).catch((error: unknown) => {
      if (hasSourceFailed) throw error;
      return { error };
    });

    async function* contents(): AsyncGenerator<ContentsRecord> {
      try {
        yield* readContents(connection, options);
        await connection.rollback();
      } catch (error) {
        hasSourceFailed = true;
        throw error;
      }
    }
  });
}
