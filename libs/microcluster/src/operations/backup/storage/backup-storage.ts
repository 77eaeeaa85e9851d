/** The interface of a place that stores backups: a directory or a prefix in an S3 bucket. */
import { createHash, type Hash } from 'node:crypto';

export type Bytes = AsyncIterable<Uint8Array>;

export interface StoredFile {
  /** Relative to the storage's location. In S3, it can contain slashes. */
  readonly name: string;
  /** In bytes. */
  readonly size: number;
}

export interface BackupStorage {
  /** A path or an `s3://` URL. It contains no credentials, and `location/name` addresses a file. */
  readonly location: string;
  list(signal: AbortSignal): Promise<StoredFile[]>;
  read(name: string, signal: AbortSignal): Bytes;
  /** Resolves once the file is durable and has been read back. After a failure, it removes what it has written. */
  write(name: string, bytes: Bytes, signal: AbortSignal): Promise<void>;
  /** A missing file is not an error. */
  remove(name: string, signal: AbortSignal): Promise<void>;
  /** Removes what the writes of killed processes have left. Recent writes are kept, because they may still run. */
  removeAbandoned(signal: AbortSignal): Promise<void>;
}

/** A write that began this long ago is no longer running. */
export const ABANDONED_AFTER_MS = 24 * 3_600_000;

/** Remembers the checksum of the bytes that are written, to compare it with the bytes that are read back. */
export class WrittenBytes {
  private readonly hash: Hash = createHash('sha256');

  async *record(bytes: Bytes): Bytes {
    for await (const chunk of bytes) {
      this.hash.update(chunk);
      yield chunk;
    }
  }

  /** @throws Error if `stored` differs from the recorded bytes */
  async verify(stored: Bytes): Promise<void> {
    const hash = createHash('sha256');
    for await (const chunk of stored) hash.update(chunk);
    if (hash.digest('hex') === this.hash.digest('hex')) return;
    throw new Error('The stored backup differs from what was written');
  }
}
