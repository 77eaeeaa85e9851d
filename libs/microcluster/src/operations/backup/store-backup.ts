/** Stores one backup in a destination, and deletes the backups that it replaces. */
import { randomInt } from 'node:crypto';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { BackupReason } from '../../protocol/cluster-backups.js';
import { displacedBackups, expiredBackups, scheduledName } from './decide-schedule.js';
import type { Destination, OpenDestination } from './destinations.js';
import type { EffectiveBackups } from './effective-settings.js';
import type { BackupStorage, StoredFile } from './storage/backup-storage.js';

const CLEANUP_TIMEOUT_MS = 30_000;

/** A destination, and the backups that were complete before the new one began. */
export interface Listing extends OpenDestination {
  readonly destination: Destination;
  readonly names: readonly string[];
}

export interface NewBackup {
  readonly file: StoredFile;
  /** Set if a backup that it replaces could not be deleted. */
  readonly deletionError: Error | undefined;
}

/** @param now the backup's time, in milliseconds since the Unix epoch */
export async function storeBackup(
  { destination, storage, mark, names }: Listing,
  { reason, now, settings }: { reason: BackupReason; now: number; settings: EffectiveBackups },
  logger: EventLogger,
  signal: AbortSignal,
): Promise<NewBackup> {
  const { kind } = destination;
  // The automatic backups are as private as the database beside them, and restoring one must not need a key.
  const recipients = kind === 'automatic' ? [] : settings.recipients;
  const isEncrypted = recipients.length > 0;
  const encrypt = isEncrypted ? (await import('./age.js')).encryptionFor(recipients) : undefined;
  // With the same name, one backup would replace another, or the cleanup after its failure would delete the other.
  const tag = kind === 's3' || reason !== 'scheduled' ? tagAt(now) : undefined;
  const name = scheduledName(new Date(now), mark, { isEncrypted, tag, reason });
  // Many servers cannot list unfinished uploads, and that is no reason to store nothing.
  await storage
    .removeAbandoned(anySignal(signal, timeLimit(CLEANUP_TIMEOUT_MS)))
    .catch((error: unknown) => logger.debug?.({ event: 'backup-cleanup-failed', error }));
  let size = 0;
  await destination.take(async (backup) => {
    // Ignore an error that occurs before the storage reads the stream. The storage still gets it when it does.
    backup.on('error', () => undefined);
    async function* counted() {
      for await (const chunk of encrypt?.(backup) ?? (backup as AsyncIterable<Buffer>)) {
        size += chunk.byteLength;
        yield chunk;
      }
    }
    try {
      await storage.write(name, counted(), signal);
    } finally {
      backup.destroy();
    }
  }, signal);
  const event = kind === 'automatic' ? 'automatic-backup-stored' : 'backup-taken';
  // Delete only backups that were complete before this one began. Two members that take a backup at the same time
  // then never delete each other's.
  const [all, schedule] = [[...names, name], { ...settings, mark }];
  const replaced =
    reason === 'scheduled'
      ? expiredBackups(all, now, schedule)
      : displacedBackups(all, now, reason, schedule);
  const deletionError = await removeEach(storage, replaced, signal);
  logger.log({ event, file: `${storage.location}/${name}` });
  return { file: { name, size }, deletionError };
}

/** Continues after a backup that cannot be deleted. @returns the error to report, if there was one */
export async function removeEach(
  storage: BackupStorage,
  names: readonly string[],
  signal: AbortSignal,
): Promise<Error | undefined> {
  const errors: unknown[] = [];
  for (const name of names) {
    await storage.remove(name, signal).catch((error: unknown) => errors.push(error));
    // The next backup deletes the rest.
    if (errors.length > 0 && signal.aborted) return undefined;
  }
  if (errors.length === 0) return undefined;
  const count = errors.length === 1 ? 'an expired one' : `${errors.length} expired ones`;
  const [cause] = errors;
  return new Error(
    `New backups are stored, but ${count} cannot be deleted: ${errorMessage(cause)}`,
    { cause },
  );
}

/** The milliseconds, so that the backups of one second sort by time, and three random digits. */
function tagAt(now: number): string {
  return ((now % 1_000) * 0x10_00 + randomInt(0x10_00)).toString(16).padStart(6, '0');
}
