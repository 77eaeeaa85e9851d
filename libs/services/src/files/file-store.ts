/** Stores files in the replicated database. */
import { Readable } from 'node:stream';
import { Inject, Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { parse } from '../common/validation.js';
import {
  conditionsSchema,
  FILES_SETTINGS,
  getOptionsSchema,
  keySchema,
  listOptionsSchema,
  putOptionsSchema,
  type FilesSettings,
  type GetFileOptions,
  type ListFilesOptions,
  type PutFileOptions,
} from './file-options.js';
import { CHUNK_BYTES, FileTable, type FileInfo, type FileUsage } from './file-table.js';
import { checkPreconditions, type Conditions } from './preconditions.js';
import { readUpload } from './read-upload.js';
import { SharedChunks } from './shared-chunks.js';
import { bytesOf, declaredSize, discard, hold, type FileContent } from './upload-source.js';

export type { FileContent };

export interface StoredFile extends FileInfo {
  /** The content, or the requested range of it. It holds no connection, and is unaffected by later changes. */
  readonly stream: Readable;
}

/**
 * Keeps files in the replicated database. Import `ClusterFilesModule` to inject it.
 *
 * @example
 * await files.put('logos/acme.png', request.raw, { contentType: 'image/png' });
 * const logo = await files.get('logos/acme.png');
 */
@Injectable()
export class FileStore {
  private readonly shared = new SharedChunks();

  /** @internal */
  constructor(
    @Inject(FILES_SETTINGS) private readonly settings: FilesSettings,
    private readonly table: FileTable,
    private readonly database: ServiceDatabase,
  ) {}

  /**
   * Creates or replaces a file atomically. Inside a transaction, the change takes effect only if that commits.
   *
   * @throws ServiceError `TOO_LARGE`, `STORAGE_FULL`, `UPLOAD_TIMEOUT` or `INVALID_ARGUMENT`
   * @throws PreconditionFailedException if one of the `conditions` is false
   * @throws UnsupportedMediaTypeException for a request whose body is encoded, a multipart form, or already read
   * @throws the error of the stream or the database
   */
  async put(key: string, content: FileContent, options: PutFileOptions = {}): Promise<FileInfo> {
    hold(content);
    try {
      const {
        contentType,
        size: expected = declaredSize(content),
        conditions,
        signal,
        manager,
      } = parse(putOptionsSchema, options, 'options of put()');
      parseKey(key);
      const requireRoom = await this.checkWrite(key, conditions, manager);
      requireRoom(expected ?? 0);
      const { chunks, size, sha256 } = await readUpload(bytesOf(content, expected), {
        requireRoom,
        idleTimeoutMs: this.settings.idleTimeoutMs,
        signal,
      });
      const store = async (transaction: EntityManager): Promise<FileInfo> => {
        // Check again, because other uploads may have finished in the meantime.
        (await this.checkWrite(key, conditions, transaction))(size);
        await this.table.delete(key, transaction);
        await this.table.insert({ key, size, contentType, sha256 }, chunks, transaction);
        return (await this.table.stat(key, transaction)) as FileInfo;
      };
      return await this.database.retrying(() => this.database.transaction(store, manager), {
        manager,
        signal,
      });
    } catch (error) {
      discard(content);
      throw error;
    }
  }

  /** Returns `undefined` if there is no such file. `size` is always that of the whole file. */
  async get(key: string, options: GetFileOptions = {}): Promise<StoredFile | undefined> {
    const { start, end } = parse(getOptionsSchema, options, 'options of get()');
    const first = Math.floor(start / CHUNK_BYTES);
    const found = await this.table.read(parseKey(key), first, Math.floor(end / CHUNK_BYTES));
    if (found === undefined) return undefined;
    const { info } = found;
    const chunks = found.chunks.map((data, index) =>
      this.shared.share(`${info.sha256}/${first + index}`, data),
    );
    const offset = first * CHUNK_BYTES;
    return {
      ...info,
      stream: Readable.from(copyRange(chunks, start - offset, end + 1 - offset), {
        objectMode: false,
      }),
    };
  }

  /** Like {@link get}, without reading the content. */
  async stat(key: string): Promise<FileInfo | undefined> {
    return this.table.stat(parseKey(key));
  }

  /**
   * @returns false if there was no such file
   * @throws PreconditionFailedException if one of the `conditions` is false
   */
  async delete(
    key: string,
    options: Pick<PutFileOptions, 'conditions' | 'manager'> = {},
  ): Promise<boolean> {
    const { manager } = options;
    const conditions = parse(conditionsSchema, options.conditions, 'conditions of delete()');
    parseKey(key);
    if (Object.keys(conditions).length === 0) return this.table.delete(key, manager);
    const remove = async (transaction: EntityManager): Promise<boolean> => {
      checkPreconditions(conditions, await this.table.stat(key, transaction), 'write');
      return this.table.delete(key, transaction);
    };
    return this.database.retrying(() => this.database.transaction(remove, manager), { manager });
  }

  /** One page of files, ordered by key. @param options the options, or only the prefix */
  async list(options: ListFilesOptions | string = {}): Promise<FileInfo[]> {
    const given = typeof options === 'string' ? { prefix: options } : options;
    const { prefix, after, limit } = parse(listOptionsSchema, given, 'options of list()');
    return this.table.list(prefix, after, limit);
  }

  /** The number and total size of all files. */
  usage(): Promise<FileUsage> {
    return this.table.usage();
  }

  /** Checks the conditions, and returns a function that throws if a file of that size cannot be stored under `key`. */
  private async checkWrite(
    key: string,
    conditions: Conditions,
    manager: EntityManager | undefined,
  ): Promise<(size: number) => void> {
    const { maxFileBytes, maxTotalBytes } = this.settings;
    const current = await this.table.stat(key, manager);
    checkPreconditions(conditions, current, 'write');
    const replaced = current?.size ?? 0;
    const free = Math.max(0, maxTotalBytes - (await this.table.usage(manager)).bytes) + replaced;
    return (size) => {
      if (size > maxFileBytes) {
        throw new ServiceError(
          'TOO_LARGE',
          `The file "${key}" is larger than the limit of ${maxFileBytes} bytes`,
        );
      }
      if (size > free) {
        throw new ServiceError(
          'STORAGE_FULL',
          `The file "${key}" does not fit: only ${free} of ${maxTotalBytes} bytes are free. Delete other files first`,
        );
      }
    };
  }
}

function parseKey(key: string): string {
  return parse(keySchema, key, 'file key');
}

/** Yields copies, because the chunks are shared and the reader may change what it gets. @param to exclusive */
function* copyRange(chunks: readonly Buffer[], from: number, to: number): Generator<Buffer> {
  for (const [index, chunk] of chunks.entries()) {
    const offset = index * CHUNK_BYTES;
    yield Buffer.from(chunk.subarray(Math.max(0, from - offset), to - offset));
  }
}
