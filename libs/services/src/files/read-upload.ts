/** Reads an upload into memory, so that a slow client never holds the cluster's write lock. */
import { createHash } from 'node:crypto';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { anySignal, clearTimeout, setTimeout } from '@microcluster/nest/timers';
import { ServiceError } from '../common/service-error.js';
import { CHUNK_BYTES } from './file-table.js';

export interface Upload {
  readonly chunks: readonly Buffer[];
  readonly size: number;
  readonly sha256: string;
}

export interface UploadLimits {
  /** Called with the size so far. Throws to stop the upload. */
  readonly requireRoom: (size: number) => void;
  readonly idleTimeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export async function readUpload(
  content: AsyncIterable<Buffer>,
  { requireRoom, idleTimeoutMs, signal: caller }: UploadLimits,
): Promise<Upload> {
  const idle = new AbortController();
  const signal = caller === undefined ? idle.signal : anySignal(caller, idle.signal);
  const timer = setTimeout(() => {
    const message = `The upload sent no data for ${idleTimeoutMs} ms; upload the file again`;
    idle.abort(new ServiceError('UPLOAD_TIMEOUT', message));
  }, idleTimeoutMs);
  const hash = createHash('sha256');
  const chunks: Buffer[] = [];
  let size = 0;
  const read = async (): Promise<void> => {
    for await (const bytes of content) {
      signal.throwIfAborted();
      timer.refresh();
      requireRoom(size + bytes.length);
      hash.update(bytes);
      for (let at = 0; at < bytes.length;) {
        if (size % CHUNK_BYTES === 0) chunks.push(Buffer.allocUnsafe(CHUNK_BYTES));
        const copied = bytes.copy(chunks[chunks.length - 1] as Buffer, size % CHUNK_BYTES, at);
        at += copied;
        size += copied;
      }
    }
  };
  try {
    if (!(await untilAbort(read(), signal))) throw signal.reason;
  } finally {
    clearTimeout(timer);
  }
  return {
    chunks: chunks.map((chunk, number) => chunk.subarray(0, size - number * CHUNK_BYTES)),
    size,
    sha256: hash.digest('hex'),
  };
}
