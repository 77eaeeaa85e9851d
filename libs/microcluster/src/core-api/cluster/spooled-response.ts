/**
 * Collects a response of any size before it is sent: in memory while it is small, and then in a file. An error can
 * therefore still set the HTTP status, and a slow client holds neither a lock nor a snapshot.
 */
import { randomUUID } from 'node:crypto';
import { open, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { addAbortSignal } from 'node:stream';
import { enoughFrom } from '../../database/engine/decide-space.js';
import { readSpace } from '../../database/engine/space-guard.js';
import type { ResultOutput } from '../../database/sql/json-parts.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { RawReply } from '../../http/core-router/core-route.js';
import type { UploadSpace } from '../../operations/import/receive-upload.js';
import { withScratchDirectory } from '../../state/wipe.js';

const MIB = 1024 * 1024;
/** A response of this many characters needs no file, so it also works on a full disk. */
const IN_MEMORY = MIB;
/** Later writes are small, because V8 frees a large string only in its rare full collections. */
const WRITE_LENGTH = 32 * 1024;

export interface ResponseFormat {
  readonly type: string;
  /** The text around the output, such as an envelope. Default: none. */
  readonly around?: readonly [before: string, after: string];
}

/**
 * @param signal ends a response that is still being sent
 * @throws MicroclusterError `DISK_FULL`, or the error of `produce`
 */
export async function spooledResponse(
  space: UploadSpace,
  { type, around: [before, after] = ['', ''] }: ResponseFormat,
  signal: AbortSignal,
  produce: (output: ResultOutput) => Promise<void>,
): Promise<RawReply> {
  const spool = new Spool(space, before);
  try {
    await produce(spool);
    return await spool.finish(after, type, signal);
  } catch (error) {
    await spool.clear();
    throw error;
  }
}

class Spool implements ResultOutput {
  private pending: string;
  private file: FileHandle | undefined;
  private fileBytes = 0;

  constructor(
    private readonly space: UploadSpace,
    private readonly before: string,
  ) {
    this.pending = before;
  }

  async write(text: string): Promise<void> {
    this.pending += text;
    if (this.pending.length > (this.file === undefined ? IN_MEMORY : WRITE_LENGTH))
      await this.flush();
  }

  async clear(): Promise<void> {
    const { file } = this;
    this.pending = this.before;
    this.file = undefined;
    this.fileBytes = 0;
    await file?.close();
  }

  async finish(after: string, type: string, signal: AbortSignal): Promise<RawReply> {
    this.pending += after;
    const headers = { 'Content-Type': type };
    if (this.file === undefined) return new RawReply(200, this.pending, headers);
    await this.flush();
    const body = addAbortSignal(signal, this.file.createReadStream({ start: 0 }));
    return new RawReply(200, body, { ...headers, 'Content-Length': String(this.fileBytes) });
  }

  private async flush(): Promise<void> {
    const { pending } = this;
    const bytes = Buffer.byteLength(pending);
    this.pending = '';
    await this.requireRoom(bytes);
    // The directory is deleted at once, so the space is freed when the file closes, even after a crash.
    this.file ??= await withScratchDirectory(this.space.directory, randomUUID(), (directory) =>
      open(path.join(directory, 'response'), 'wx+', 0o600),
    );
    // Write the string itself, because a buffer's memory is freed late too.
    const { bytesWritten } = await this.file.write(pending);
    if (bytesWritten < bytes)
      await this.file.appendFile(Buffer.from(pending).subarray(bytesWritten));
    this.fileBytes += bytes;
  }

  /** Leaves enough space that the member keeps accepting writes. */
  private async requireRoom(bytes: number): Promise<void> {
    const { directory, minimumFreeBytes } = this.space;
    const disk = await readSpace(directory);
    const reserve = enoughFrom(disk, minimumFreeBytes);
    if (disk.free - bytes >= reserve) return;
    const sizes = { free: Math.floor(disk.free / MIB), minimum: Math.ceil(reserve / MIB) };
    const message = `The file system of ${directory} has no room for a response of this size; select fewer rows, or free disk space`;
    throw new MicroclusterError('DISK_FULL', { directory, ...sizes }, { message });
  }
}
