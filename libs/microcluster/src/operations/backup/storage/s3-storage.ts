/** Stores backups under a prefix in an S3 bucket. It holds one part in memory, whatever the size of the backup. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { XMLBuilder } from 'fast-xml-parser';
import { s3UrlOf, type S3Location } from '../../../settings/s3-settings.js';
import { parseScheduledName } from '../decide-schedule.js';
import {
  ABANDONED_AFTER_MS,
  WrittenBytes,
  type BackupStorage,
  type Bytes,
  type StoredFile,
} from './backup-storage.js';
import { NOT_S3, parseXml, PART_BYTES, S3Client, S3Error, type S3Request } from './s3-client.js';

/** The timeout for cleaning up after a failed write. It also delays a shutdown. */
const CLEANUP_TIMEOUT_MS = 5_000;
/** Bounds the memory and time of a listing. A page has up to 1,000 objects. */
const MAX_PAGES = 1_000;
const TEST_BYTES = 1_024;

export class S3Storage implements BackupStorage {
  readonly location: string;
  private readonly client: S3Client;
  /** Empty, or ends with a slash, so that it does not match a longer name. */
  private readonly prefix: string;

  constructor(location: S3Location) {
    this.location = s3UrlOf(location);
    this.client = new S3Client(location);
    this.prefix = location.key === '' ? '' : `${location.key}/`;
  }

  async list(signal: AbortSignal): Promise<StoredFile[]> {
    const files: StoredFile[] = [];
    const tokens = new Set<string>();
    let page: Record<string, string> = {};
    for (;;) {
      const query = { 'list-type': '2', prefix: this.prefix, ...page };
      const request: S3Request = { action: 'list', method: 'GET', query };
      const xml = parseXml((await this.client.send(request, signal)).body);
      if (xml?.root !== 'ListBucketResult') throw this.client.failure(request, NOT_S3);
      for (const { Key, Size } of xml.Contents) {
        const name = this.nameOf(Key);
        if (name !== undefined) files.push({ name, size: Number(Size) });
      }
      if (xml.IsTruncated !== 'true') return files;
      const token = xml.NextContinuationToken;
      // Fail instead of returning a partial list, which lacks the newest backups because the names sort by time.
      if (!token || tokens.has(token)) {
        throw this.client.failure(
          request,
          'the server truncated the list without a new continuation token; check that it supports ListObjectsV2',
        );
      }
      if (tokens.add(token).size >= MAX_PAGES) {
        throw this.client.failure(
          request,
          `the list has more than ${MAX_PAGES} pages; use a prefix that holds only backups`,
        );
      }
      page = { 'continuation-token': token };
    }
  }

  /** Requests one range at a time, so that each has a deadline and a failure repeats only that range. */
  async *read(name: string, signal: AbortSignal): Bytes {
    for (let offset = 0, size = Infinity; offset < size;) {
      const request: S3Request = {
        action: 'download',
        method: 'GET',
        key: this.prefix + name,
        range: `bytes=${offset}-${offset + PART_BYTES - 1}`,
      };
      const response = await this.client.send(request, signal);
      const { body } = response;
      // A server may respond with the whole object if that is smaller than the range.
      const range = response.headers.get('content-range') ?? `bytes 0-/${body.length}`;
      const [, start, total] = /^bytes (\d+)-\d*\/(\d+)$/.exec(range) ?? [];
      size = Number(total);
      if (Number(start) !== offset || (body.length === 0 && size > 0)) {
        throw this.client.failure(request, 'the server responded with another range');
      }
      offset += body.length;
      yield body;
    }
  }

  async write(name: string, bytes: Bytes, signal: AbortSignal): Promise<void> {
    const key = this.prefix + name;
    const written = new WrittenBytes();
    const uploadId = await this.beginUpload(key, signal);
    try {
      await this.uploadParts(key, uploadId, written.record(bytes), signal);
      await written.verify(this.read(name, signal));
    } catch (error) {
      // Clean up with a new signal, because `signal` may be aborted. An unverified object must not count as the newest
      // backup.
      const cleanup = timeLimit(CLEANUP_TIMEOUT_MS);
      await this.abortUpload(key, uploadId, cleanup).catch(() => undefined);
      await this.remove(name, cleanup).catch(() => undefined);
      throw error;
    }
  }

  async remove(name: string, signal: AbortSignal): Promise<void> {
    await this.client
      .send({ action: 'delete', method: 'DELETE', key: this.prefix + name }, signal)
      .catch(ignore('NoSuchKey'));
  }

  /**
   * Does nothing if the access key may not list uploads. A lifecycle rule of the bucket can then remove them.
   *
   * @throws the first failure, after it has tried all uploads
   */
  async removeAbandoned(signal: AbortSignal): Promise<void> {
    const query = { uploads: '', prefix: this.prefix };
    // rclone responds with NoSuchUpload if there are no uploads.
    const response = await this.client
      .send({ action: 'list the uploads in', method: 'GET', query }, signal)
      .catch(ignore('AccessDenied', 'NotImplemented', 'NoSuchUpload'));
    const failures: unknown[] = [];
    for (const { Key, UploadId } of (response && parseXml(response.body)?.Upload) ?? []) {
      const name = this.nameOf(Key) ?? '';
      const began = parseScheduledName(name)?.time ?? Infinity;
      if (currentDate().getTime() - began < ABANDONED_AFTER_MS) continue;
      await this.abortUpload(Key, UploadId, signal).catch((error: unknown) => failures.push(error));
      signal.throwIfAborted();
    }
    if (failures.length > 0) throw failures[0];
  }

  /**
   * Makes the requests of a scheduled backup with one small object, and deletes that object.
   *
   * @throws Error that names the failing step and its cause
   */
  async test(signal: AbortSignal): Promise<void> {
    const name = `connection-test-${randomBytes(8).toString('hex')}`;
    await this.list(signal);
    await this.write(name, Readable.from([randomBytes(TEST_BYTES)]), signal);
    try {
      if (!(await this.list(signal)).some((file) => file.name === name)) {
        const problem = 'the server does not list an object that it has stored; check the endpoint';
        throw this.client.failure({ action: 'list', method: 'GET' }, problem);
      }
      await this.remove(name, signal);
    } catch (error) {
      await this.remove(name, timeLimit(CLEANUP_TIMEOUT_MS)).catch(() => undefined);
      throw error;
    }
  }

  private async beginUpload(key: string, signal: AbortSignal): Promise<string> {
    const headers = { 'content-type': 'application/octet-stream' };
    const request = {
      action: 'upload',
      method: 'POST',
      key,
      query: { uploads: '' },
      headers,
    } as const;
    const uploadId = parseXml((await this.client.send(request, signal)).body)?.UploadId;
    if (uploadId) return uploadId;
    throw this.client.failure(request, NOT_S3);
  }

  private async uploadParts(
    key: string,
    uploadId: string,
    bytes: Bytes,
    signal: AbortSignal,
  ): Promise<void> {
    const parts: { PartNumber: string; ETag: string }[] = [];
    for await (const body of inParts(bytes)) {
      const partNumber = String(parts.length + 1);
      const { headers } = await this.client.send(
        { action: 'upload', method: 'PUT', key, query: { partNumber, uploadId }, body },
        signal,
      );
      parts.push({ PartNumber: partNumber, ETag: headers.get('etag') ?? '' });
    }
    const body = Buffer.from(new XMLBuilder().build({ CompleteMultipartUpload: { Part: parts } }));
    const headers = { 'content-type': 'application/xml' };
    // If the response to an earlier attempt was lost, the upload is already complete. The verification decides.
    await this.client
      .send({ action: 'upload', method: 'POST', key, query: { uploadId }, headers, body }, signal)
      .catch(ignore('NoSuchUpload'));
  }

  private async abortUpload(key: string, uploadId: string, signal: AbortSignal): Promise<void> {
    await this.client
      .send({ action: 'abort the upload of', method: 'DELETE', key, query: { uploadId } }, signal)
      .catch(ignore('NoSuchUpload'));
  }

  private nameOf(key: string): string | undefined {
    return key.startsWith(this.prefix) ? key.slice(this.prefix.length) : undefined;
  }
}

function ignore(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof S3Error && codes.includes(error.code)) return undefined;
    throw error;
  };
}

/** All parts but the last have the same size, which some servers require. Each part overwrites the previous one. */
async function* inParts(bytes: Bytes): AsyncGenerator<Buffer, void, undefined> {
  const part = Buffer.allocUnsafe(PART_BYTES);
  let length = 0;
  for await (const chunk of bytes) {
    for (let offset = 0; offset < chunk.byteLength;) {
      if (length === PART_BYTES) {
        yield part;
        length = 0;
      }
      const piece = chunk.subarray(offset, offset + PART_BYTES - length);
      part.set(piece, length);
      length += piece.byteLength;
      offset += piece.byteLength;
    }
  }
  yield part.subarray(0, length);
}
