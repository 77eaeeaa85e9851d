/** Moves a member and its data from the embedded engine to dqlite. Every step can be repeated after a crash. */
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { SqliteEngine, type SqlConnection, type SqlEngine } from '@microcluster/dqlite';
import { syncDirectory, writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isPresent, readIfPresent } from '../../state/file-presence.js';
import { findDamage } from '../copy/find-damage.js';
import { readContents } from '../copy/read-contents.js';
import { writeContents } from '../copy/write-contents.js';
import { withConnection, type CallOptions } from '../sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS, inBulkTransaction } from '../sql/bulk-transaction.js';
import { engineFile } from './recorded-engine.js';
import { openStandaloneNode } from './standalone-node.js';
import { EMBEDDED_FILE } from './sqlite-runtime.js';

/** The subdirectory of the database directory in which the new node is built. */
const STAGING = 'moving-to-dqlite';
/** A marker file in the staging directory: the copy is complete and verified. It contains the node's address. */
const COMPLETE = 'complete';
/** The name of the embedded database after the move. */
export const ORIGINAL_FILE = 'embedded.db.before-dqlite';

/** The member to move. */
export interface MoveOptions {
  /** The database directory, which holds the embedded database. */
  readonly directory: string;
  /** This member's `ip:port`, which becomes the node's address. */
  readonly address: string;
  readonly signal: AbortSignal;
}

/** Whether a move was interrupted after its commit point, so that it must be completed. */
export function isMoveCommitted(directory: string): Promise<boolean> {
  return isPresent(path.join(directory, STAGING, COMPLETE));
}

/**
 * Turns the member into a single-node dqlite cluster. The embedded database is only read, and is kept as
 * {@link ORIGINAL_FILE}. A crash before the copy is complete leaves the member on the embedded engine. After a later
 * crash, the next call completes the move.
 *
 * @throws MicroclusterError `FAILED` if the copy differs from the original. Nothing has changed in that case.
 */
export async function moveToDqlite(options: MoveOptions): Promise<void> {
  const { directory, address } = options;
  const staging = path.join(directory, STAGING);
  if ((await readIfPresent(path.join(staging, COMPLETE))) !== address) {
    await rm(staging, { recursive: true, force: true });
    await mkdir(staging, { mode: 0o700 });
    await copyInto(staging, options);
    await writeFileAtomic(path.join(staging, COMPLETE), address, 0o600);
  }
  await finishMove(directory, staging);
}

/** Every step is idempotent. Recording the new engine comes last, and completes the move. */
async function finishMove(directory: string, staging: string): Promise<void> {
  for (const name of await readdir(staging)) {
    if (name === COMPLETE || name === 'node.lock') continue;
    await rename(path.join(staging, name), path.join(directory, name));
  }
  await syncDirectory(directory);
  for (const suffix of ['-wal', '-shm', '']) {
    const file = path.join(directory, `${EMBEDDED_FILE}${suffix}`);
    if (await isPresent(file)) {
      await rename(file, path.join(directory, `${ORIGINAL_FILE}${suffix}`));
    }
  }
  await syncDirectory(directory);
  await engineFile.write(directory, 'dqlite');
  await rm(staging, { recursive: true, force: true });
}

async function copyInto(staging: string, options: MoveOptions): Promise<void> {
  const { directory, address, signal } = options;
  const original = new SqliteEngine({ file: path.join(directory, EMBEDDED_FILE) });
  try {
    await original.open();
    const node = await openStandaloneNode(staging, address, signal);
    try {
      await copy(original, node.sql, signal);
    } finally {
      await node.close();
    }
  } finally {
    await original.close();
  }
}

/** Copies everything in one transaction on each side, and compares the two databases before it commits. */
async function copy(original: SqlEngine, target: SqlEngine, signal: AbortSignal): Promise<void> {
  const options = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  return withConnection(original, signal, async (from) => {
    await from.begin('deferred', options);
    await inBulkTransaction(target, signal, async (to) => {
      await writeContents(to, readContents(from, options), () => true, options);
      await requireEqual(from, to, options);
    });
  });
}

/** Checks the integrity of the copy, and compares the row counts of all tables. */
async function requireEqual(
  from: SqlConnection,
  to: SqlConnection,
  options: CallOptions,
): Promise<void> {
  const damage = await findDamage(to, options);
  if (damage !== undefined) throw differs(`it failed the integrity check: ${damage}`);
  const [expected, found] = [await countsOf(from, options), await countsOf(to, options)];
  for (const [table, count] of expected) {
    if (found.get(table) !== count)
      throw differs(`the table "${table}" has a different number of rows`);
  }
}

async function countsOf(
  connection: SqlConnection,
  options: CallOptions,
): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for await (const record of readContents(connection, options)) {
    if (record.kind === 'header') continue;
    const rows = 'rows' in record ? record.rows.length : 0;
    const name = record.kind === 'object' ? record.name : record.table;
    counts.set(name, (counts.get(name) ?? 0) + rows);
  }
  return counts;
}

function differs(detail: string): MicroclusterError {
  const reason =
    `The embedded database could not be moved to dqlite, because the copy is invalid: ${detail}. The member was ` +
    'not changed';
  return new MicroclusterError('FAILED', { reason });
}
