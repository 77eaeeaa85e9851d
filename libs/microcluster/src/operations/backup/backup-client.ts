/**
 * The client side of backup and restore. A backup goes through the daemon if it is running, and reads the files
 * otherwise.
 */
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { startDeadline, type RawReply, type RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { readEnvelope } from '../../client/read-envelope.js';
import { isClientError, MicroclusterClientError } from '../../errors/client-error.js';
import type { DaemonBackupSettings } from '../../protocol/backup-status.js';
import { dataSizeQuery } from '../resources/upload-size.js';
import type { BackupHeader } from './backup-format.js';
import type { BackupSourceOptions, PlainBackup } from './backup-source.js';

/** A backup that has been read completely, and is intact. */
export interface VerifiedBackup {
  /** Its path or `s3://` URL. */
  readonly location: string;
  readonly header: BackupHeader;
}

/** The result of a restore. */
export interface RestoredBackup {
  /** The header of the restored backup. */
  readonly header: BackupHeader;
  readonly tables: number;
  /** The number of rows in the backup's tables, including those in `orphanedRows`. */
  readonly rows: number;
  /** Describes the rows that were deleted or updated because their member is absent. Omitted if there are none. */
  readonly orphanedRows?: readonly string[];
  /**
   * The members to restart, because their application keeps what it has loaded before the restore. Omitted if there are
   * none.
   */
  readonly restartMembers?: readonly string[];
  /** The automatic backup of the replaced data. Restore it to undo this restore. Omitted if none was taken. */
  readonly undoLocation?: string;
  /** Why that backup was skipped. Omitted if it was taken, or if automatic backups are off. */
  readonly undoFailure?: string;
}

/** What a restore is about to do. */
export interface RestorePreview {
  /** The tables that it drops, and that the backup lacks. */
  readonly droppedTables: readonly string[];
  /** Describes the rows that it deletes or updates because their member is absent. Omitted if there are none. */
  readonly orphanedRows?: readonly string[];
  /** Other consequences as complete sentences, such as the number of jobs that will run. Omitted if there are none. */
  readonly notices?: readonly string[];
}

/** Options for restoring a backup. */
export interface RestoreOptions extends BackupSourceOptions {
  /** The timeout of the request to the daemon, in milliseconds. The default, 0, disables it. */
  readonly timeoutMs?: number;
  /** Called after the backup has been verified, and before anything changes. If it throws, nothing is restored. */
  readonly onVerified?: (backup: VerifiedBackup) => void | Promise<void>;
  /** Called after `onVerified`, and can cancel the restore in the same way. With it, the backup is uploaded twice. */
  readonly onPreview?: (preview: RestorePreview) => void | Promise<void>;
}

/** Options for taking a backup. */
export interface BackUpOptions {
  /** The timeout for the whole backup, until the file is in place, in milliseconds. 0 disables it. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

const PATH = '/core/control/backup';
/** Large chunks reduce overhead, because each chunk passes through the event loops of two processes. */
const CHUNK_BYTES = 1024 * 1024;

const loadSchemas = () => import('../../protocol/backup-status.js');
const loadRestoreSchemas = () => import('../../protocol/restore.js');

/**
 * Writes a backup to `file`.
 *
 * @param stateDir the files to read if the daemon is not running; `undefined` for a daemon on another machine
 * @returns the backup's header
 * @throws MicroclusterClientError if the daemon returns an error; MicroclusterError if the file cannot be written
 */
export async function backUpTo(
  stateDir: string | undefined,
  client: MicroclusterClient,
  file: string,
  options: BackUpOptions,
): Promise<BackupHeader> {
  const deadline = startDeadline(options.timeoutMs);
  try {
    return await writeBackup(stateDir, client, file, anySignal(deadline.signal, options.signal));
  } catch (error) {
    if (options.signal?.aborted === true || !deadline.signal.aborted) throw error;
    const text =
      `The backup ${file} timed out after ${options.timeoutMs} ms; check that the daemon is responding, or ` +
      'increase the timeout';
    throw MicroclusterClientError.local('TIMEOUT', text, error);
  } finally {
    deadline.clear();
  }
}

/**
 * Verifies a backup file. No daemon is needed.
 *
 * @throws MicroclusterError `BAD_REQUEST` if the file is not a valid backup; a system error if it cannot be read
 */
export async function checkBackup(
  { file, location }: PlainBackup,
  signal?: AbortSignal,
): Promise<VerifiedBackup> {
  const { verifyBackup } = await import('./verify-backup.js');
  signal?.throwIfAborted();
  return { location, header: await verifyBackup(file, location, signal) };
}

/** Downloads and decrypts a backup if necessary, and restores it. */
export async function restoreFrom(
  client: MicroclusterClient,
  source: string,
  options: RestoreOptions,
): Promise<RestoredBackup> {
  const { withPlainBackup } = await import('./backup-source.js');
  const { onVerified, onPreview, signal, timeoutMs = 0 } = options;
  const limits = { timeoutMs, ...(signal && { signal }) };
  return withPlainBackup(source, { ...options, daemon: client }, async (backup) => {
    const query = { ...(await dataSizeQuery(backup.file)), source: path.basename(backup.location) };
    const request = { ...limits, query };
    // The daemon verifies the file too, so without a callback there is no reason to read it twice.
    await onVerified?.(await checkBackup(backup, signal));
    await onPreview?.(await requestPreview(client, backup.file, request));
    return sendBackup(client, backup.file, request);
  });
}

/** Where the daemon stores its scheduled backups. */
export async function readBackupSettings(
  client: MicroclusterClient,
  options: RequestOptions,
): Promise<DaemonBackupSettings> {
  const { BACKUP_SETTINGS_PATH, backupSettingsSchema } = await loadSchemas();
  return backupSettingsSchema.parse(await client.request('GET', BACKUP_SETTINGS_PATH, options));
}

async function requestPreview(
  client: MicroclusterClient,
  file: string,
  options: RequestOptions,
): Promise<RestorePreview> {
  const { RESTORE_PREVIEW_PATH, restorePreviewSchema } = await loadRestoreSchemas();
  const body = createReadStream(file, { highWaterMark: CHUNK_BYTES });
  try {
    const response = await client.request('POST', RESTORE_PREVIEW_PATH, { ...options, body });
    const {
      dropped_tables: droppedTables,
      orphaned_rows: orphanedRows,
      notices,
    } = restorePreviewSchema.parse(response);
    return {
      droppedTables,
      ...(orphanedRows.length > 0 && { orphanedRows }),
      ...(notices.length > 0 && { notices }),
    };
  } finally {
    body.destroy();
  }
}

/** Sends a backup file to the daemon, which restores it. */
async function sendBackup(
  client: MicroclusterClient,
  file: string,
  options: RequestOptions,
): Promise<RestoredBackup> {
  const { headerSchema } = await import('./backup-format.js');
  const { restoreReplySchema } = await loadRestoreSchemas();
  const outcome = restoreReplySchema.extend(headerSchema.shape).parse(
    await client.request('POST', '/core/control/restore', {
      ...options,
      body: createReadStream(file, { highWaterMark: CHUNK_BYTES }),
    }),
  );
  const {
    tables,
    rows,
    orphaned_rows: orphanedRows,
    restart_members: restartMembers,
    undo_location: undoLocation,
    undo_failure: undoFailure,
    ...header
  } = outcome;
  return {
    header,
    tables,
    rows,
    ...(orphanedRows.length > 0 && { orphanedRows }),
    ...(restartMembers.length > 0 && { restartMembers }),
    ...(undoLocation !== null && { undoLocation }),
    ...(undoFailure !== null && { undoFailure }),
  };
}

/** A raw request's timeout covers only the response headers. `signal` also covers the body and the offline backup. */
async function writeBackup(
  stateDir: string | undefined,
  client: MicroclusterClient,
  file: string,
  signal: AbortSignal,
): Promise<BackupHeader> {
  let response: RawReply;
  try {
    response = await client.raw('GET', PATH, { timeoutMs: 0, signal });
  } catch (error) {
    if (stateDir === undefined || !isClientError(error, 'UNREACHABLE')) throw error;
    const { takeOfflineBackup } = await import('./offline-backup.js');
    return takeOfflineBackup(stateDir, file, '', signal);
  }
  const { status, statusText, body } = response;
  if (status !== 200) {
    // Throws the daemon's error, if the response has one.
    readEnvelope({ status, statusText, text: await textOf(body) }, PATH);
    const text = `${PATH} responded with status ${status} but no error`;
    throw MicroclusterClientError.local('BAD_REPLY', text);
  }
  const { writeBackupFile } = await import('./write-backup-file.js');
  return writeBackupFile(file, body, signal);
}
