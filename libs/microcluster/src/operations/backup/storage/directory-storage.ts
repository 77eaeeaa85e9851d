/** Stores backups as files in one directory. */
import { createReadStream } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import {
  moveFile,
  removeTemporaryFiles,
  writeStreamToTemporary,
} from '@microcluster/dqlite/internal/atomic-file';
import { parseScheduledName } from '../decide-schedule.js';
import { writeBackupFile } from '../write-backup-file.js';
import { withDirectoryAdvice } from './backup-directory.js';
import {
  ABANDONED_AFTER_MS,
  WrittenBytes,
  type BackupStorage,
  type Bytes,
  type StoredFile,
} from './backup-storage.js';

const CHUNK_BYTES = 1024 * 1024;

export class DirectoryStorage implements BackupStorage {
  /** @param location an existing directory */
  constructor(readonly location: string) {}

  async list(): Promise<StoredFile[]> {
    const files = (await readdir(this.location)).map(async (name) => {
      // Tolerate a missing file, because another member may delete one at any time.
      const status = await stat(this.pathOf(name)).catch(() => undefined);
      return status?.isFile() === true ? [{ name, size: status.size }] : [];
    });
    return (await Promise.all(files)).flat();
  }

  read(name: string, signal: AbortSignal): Bytes {
    return createReadStream(this.pathOf(name), { highWaterMark: CHUNK_BYTES, signal });
  }

  write(name: string, bytes: Bytes, signal: AbortSignal): Promise<void> {
    return withDirectoryAdvice(this.location, this.writeVerified(name, bytes, signal));
  }

  remove(name: string): Promise<void> {
    return withDirectoryAdvice(this.location, rm(this.pathOf(name), { force: true }));
  }

  removeAbandoned(): Promise<void> {
    return removeTemporaryFiles(this.location, ABANDONED_AFTER_MS);
  }

  private async writeVerified(name: string, bytes: Bytes, signal: AbortSignal): Promise<void> {
    const file = this.pathOf(name);
    if (parseScheduledName(name)?.isEncrypted !== true) {
      await writeBackupFile(file, Readable.from(bytes, { objectMode: false }), signal);
      return;
    }
    // Members cannot decrypt the file, so they compare its checksum instead of parsing it.
    const written = new WrittenBytes();
    const temporary = await writeStreamToTemporary(file, written.record(bytes), 0o600, 'any');
    try {
      await written.verify(this.read(path.basename(temporary), signal));
      await moveFile(temporary, file, 'any');
    } finally {
      await rm(temporary, { force: true });
    }
  }

  private pathOf(name: string): string {
    return path.join(this.location, name);
  }
}
