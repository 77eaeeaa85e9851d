/** Runs a release's migrations on a copy of the database, while the cluster stays available. */
import { randomUUID } from 'node:crypto';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { DqliteDataSource, SqlEngine } from '@microcluster/dqlite';
import { performance } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import { errorMessage } from '../../errors/causes.js';
import { withScratchDirectory } from '../../state/wipe.js';
import { readContents } from '../schema/read-contents.js';
import type { AppliedUpdates } from '../schema/schema-updates.js';
import { blamesUpdate } from './blames-update.js';
import { withCopy } from './copy-of-data.js';
import { lackingRoom, roomIn } from './room-for-copy.js';

/** The dependencies of a dry run. */
export interface TrialDeps {
  /** The directory in which the copy is created and then deleted. */
  readonly stateDir: string;
  /** The timeout of the whole dry run. 0 skips the dry run. */
  readonly limitMs: number;
  /** Bytes of disk space that must stay free. */
  readonly minimumFreeBytes: number;
  readonly logger: Pick<LoggerService, 'log' | 'warn'>;
  /** Applies the missing migrations to the copy, and closes its engine. */
  readonly apply: (copy: SqlEngine, signal: AbortSignal) => Promise<AppliedUpdates>;
}

/**
 * Resolves if the migrations succeed, or if the dry run was inconclusive. The reason for skipping is logged.
 *
 * @param source the open database, which may lose its leader meanwhile
 * @throws SchemaUpdateError if a migration fails, or the abort reason of `signal`
 */
export async function tryOnCopy(
  deps: TrialDeps,
  source: DqliteDataSource,
  signal: AbortSignal,
): Promise<void> {
  const { stateDir, limitMs, minimumFreeBytes, logger } = deps;
  if (limitMs === 0) return;
  const began = performance.now();
  const options = {
    signal: AbortSignal.any([signal, timeLimit(limitMs)]),
    deadlineMs: limitMs,
    idempotent: true,
  };
  try {
    const { engine } = source.driver;
    const room = await source.retrying(() => roomIn(stateDir, engine, minimumFreeBytes), options);
    const lacking = lackingRoom(room);
    if (lacking !== undefined) {
      logger.warn({ event: 'schema-trial-skipped', reason: lacking });
      return;
    }
    const applied = await source.retrying(
      () => copyAndApply(deps, engine, options.signal),
      options,
    );
    logger.log({ event: 'schema-tried', ...applied, ms: Math.round(performance.now() - began) });
  } catch (error) {
    signal.throwIfAborted();
    if (blamesUpdate(error)) throw error;
    const reason = errorMessage(error);
    logger.warn({ event: 'schema-trial-skipped', reason });
  }
}

async function copyAndApply(
  { stateDir, limitMs, apply }: TrialDeps,
  sql: SqlEngine,
  signal: AbortSignal,
): Promise<AppliedUpdates> {
  const options = { signal, deadlineMs: limitMs };
  const connection = await sql.acquire({ signal });
  try {
    // A read transaction sees one snapshot for as long as the copy takes, and blocks no writer.
    await connection.begin('deferred', options);
    const records = readContents(connection, options);
    return await withScratchDirectory(stateDir, randomUUID(), (directory) =>
      withCopy(directory, sql.name, records, signal, async (copy) => {
        await connection.rollback();
        return apply(copy, signal);
      }),
    );
  } finally {
    await connection.release();
  }
}
