/** Reads an upload into memory, so that a slow client never holds the cluster's write lock. */
import { createHash } from 'node:crypto';
import { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { clearTimeout, setTimeout } from '@microcluster/nest/timers';
import { ServiceError } from '../common/service-error.js';
import { CHUNK_BYTES } from './file-table.js';

/** Bytes, text that is stored as UTF-8, or a stream of either. */
export type FileContent = Uint8Array | string | AsyncIterable<Uint8Array | string>;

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
  content: FileContent,
  { requireRoom, idleTimeoutMs, signal: caller }: UploadLimits,
): Promise<Upload> {
  const idle = new AbortController();
  const signal = caller === undefined ? idle.signal : AbortSignal.any([caller, idle.signal]);
  const timer = setTimeout(() => {
    const message = `The upload sent no data for ${idleTimeoutMs} ms; upload the file again`;
    idle.abort(new ServiceError('UPLOAD_TIMEOUT', message));
  }, idleTimeoutMs);
  const hash = createHash('sha256');
  const chunks: Buffer[] = [];
  let size = 0;
  const read = async (): Promise<void> => {
    for await (const piece of piecesOf(content)) {
      signal.throwIfAborted();
      timer.refresh();
      const bytes = toBytes(piece);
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
  // @fastify/multipart ends a file's stream normally when the file exceeds that plugin's limit.
  if (Object(content).truncated === true) {
    throw new ServiceError(
      'TOO_LARGE',
      `The upload was cut off after ${size} bytes; raise limits.fileSize of the multipart parser`,
    );
  }
  return {
    chunks: chunks.map((chunk, number) => chunk.subarray(0, size - number * CHUNK_BYTES)),
    size,
    sha256: hash.digest('hex'),
  };
}

/** Closes a stream that was not read to its end. A request stays open, because its client must get the response. */
export function discard(content: FileContent): void {
  if (content instanceof Readable && !(content instanceof IncomingMessage)) content.destroy();
}

function piecesOf(content: FileContent): AsyncIterable<unknown> | Iterable<unknown> {
  if (content instanceof Readable) return content.iterator({ destroyOnReturn: false });
  return Symbol.asyncIterator in Object(content) ? (content as AsyncIterable<unknown>) : [content];
}

function toBytes(piece: unknown): Buffer {
  if (typeof piece === 'string') return Buffer.from(piece);
  if (piece instanceof Uint8Array)
    return Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
  throw new ServiceError(
    'INVALID_ARGUMENT',
    'The content of a file must be a buffer, a string, or a stream of those',
  );
}
