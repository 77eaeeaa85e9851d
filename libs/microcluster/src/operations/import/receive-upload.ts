/** Writes the body of an import or a restore to disk, so that a slow or dead client never holds the write lock. */
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { reserveOf } from '../../database/engine/decide-space.js';
import { readSpace } from '../../database/engine/space-guard.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

const MIB = 1024 * 1024;

/** A file, and how many bytes of the body belong in it. `Infinity` takes the rest. */
export interface UploadPart {
  readonly file: string;
  readonly bytes: number;
}

/** Where an upload is stored. */
export interface UploadSpace {
  readonly directory: string;
  /** The disk space that must stay free for the database. */
  readonly minimumFreeBytes: number;
}

/**
 * Splits `body` into the files in `parts`, in order. No file is created for an empty part, except for the first.
 *
 * @throws InvalidValueError if the body's length does not match; MicroclusterError `DISK_FULL`; any error of the stream
 */
export async function receiveUpload(
  body: Readable,
  parts: readonly UploadPart[],
  space: UploadSpace,
): Promise<void> {
  const chunks = withinFreeSpace(body, space);
  let unwritten: Buffer = Buffer.alloc(0);
  const hasMore = async (): Promise<boolean> => {
    if (unwritten.length === 0) unwritten = (await chunks.next()).value ?? unwritten;
    return unwritten.length > 0;
  };
  try {
    for (const { file, bytes } of parts.filter((part, at) => at === 0 || part.bytes > 0)) {
      const handle = await open(file, 'wx', 0o600);
      try {
        let left = bytes;
        while (left > 0 && (await hasMore())) {
          const { bytesWritten } = await handle.write(unwritten.subarray(0, left));
          unwritten = unwritten.subarray(bytesWritten);
          left -= bytesWritten;
        }
        if (left > 0 && left !== Infinity) throw wrongLength('shorter');
      } finally {
        await handle.close();
      }
    }
    if (await hasMore()) throw wrongLength('longer');
  } finally {
    await chunks.return();
  }
}

function wrongLength(how: string): InvalidValueError {
  return new InvalidValueError(`The request body is ${how} than the file sizes in the query`);
}

async function* withinFreeSpace(
  body: Readable,
  { directory, minimumFreeBytes }: UploadSpace,
): AsyncGenerator<Buffer, void, undefined> {
  const disk = await readSpace(directory);
  const reserve = reserveOf(disk, minimumFreeBytes);
  let { free } = disk;
  // Do not destroy the request, which would also destroy the connection on which the error is sent.
  const chunks: AsyncIterable<Buffer> = body.iterator({ destroyOnReturn: false });
  for await (const chunk of chunks) {
    free -= chunk.length;
    if (free < reserve) {
      const [left, minimum] = [Math.floor(disk.free / MIB), Math.ceil(reserve / MIB)];
      throw new MicroclusterError('DISK_FULL', { directory, free: left, minimum });
    }
    yield chunk;
  }
}
