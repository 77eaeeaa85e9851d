/** Reads the two files that the daemon writes. A compromised daemon controls both, so no error quotes them. */
import { constants, createWriteStream } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import {
  installerRequestSchema,
  MAX_UPDATE_BYTES,
  readRange,
  UPDATE_FILE,
  UPDATE_REQUEST_FILE,
  type InstallerRequest,
} from '@microcluster/nest/internal/updates';
import { InstallerError } from './programs.js';

const MAX_REQUEST_BYTES = 4096;

export class DaemonFiles {
  /** @param directory may be a link, because only root can replace it */
  constructor(
    private readonly directory: string,
    private readonly uid: number,
  ) {}

  /** `undefined` if there is no valid request. */
  async request(): Promise<InstallerRequest | undefined> {
    try {
      await using file = await this.open(UPDATE_REQUEST_FILE);
      const size = await this.sizeOf(file, UPDATE_REQUEST_FILE, MAX_REQUEST_BYTES);
      const content = await text(readRange(file, { start: 0, size }));
      return installerRequestSchema.parse(JSON.parse(content));
    } catch {
      return undefined;
    }
  }

  /** @param requireRoom is called with the size before the copy begins */
  async copyUpdate(target: string, requireRoom: (bytes: number) => Promise<void>): Promise<void> {
    await using file = await this.open(UPDATE_FILE);
    const size = await this.sizeOf(file, UPDATE_FILE, MAX_UPDATE_BYTES);
    await requireRoom(size);
    await pipeline(readRange(file, { start: 0, size }), createWriteStream(target));
  }

  /** Without `O_NONBLOCK`, opening a FIFO would wait for a writer. */
  private async open(name: string): Promise<FileHandle> {
    const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = constants;
    try {
      return await open(join(this.directory, name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
      throw this.refusal(name, isMissing ? 'does not exist' : 'is not a regular file');
    }
  }

  private async sizeOf(file: FileHandle, name: string, maxBytes: number): Promise<number> {
    const status = await file.stat();
    if (!status.isFile()) throw this.refusal(name, 'is not a regular file');
    // It could be a hard link to a file that the service may not read.
    if (status.uid !== this.uid) throw this.refusal(name, "does not belong to the service's user");
    if (status.size > maxBytes) throw this.refusal(name, 'is too large');
    return status.size;
  }

  private refusal(name: string, reason: string): InstallerError {
    return new InstallerError(`${join(this.directory, name)} ${reason}. Upload the file again`);
  }
}
