/** Sends imports to a daemon. */
import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { sleep } from '@microcluster/dqlite/internal/timers';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { dataSizeQuery } from '../resources/upload-size.js';
import {
  DATABASE_FILES,
  DATABASE_IMPORT_PATH,
  importedDatabaseSchema,
  importedSqlSchema,
  IMPORTS_PATH,
  runningImportsSchema,
  SQL_IMPORT_PATH,
  type ImportedDatabase,
  type ImportedSql,
} from './import-protocol.js';

/** An import's progress. It first uploads its input, and then applies the statements or rows. */
export type ImportProgress =
  | { readonly phase: 'upload'; readonly bytes: number }
  | { readonly phase: 'apply'; readonly done: number; readonly total: number };

/** The options of every import. */
export interface ImportOptions {
  /** Aborts the import. The daemon rolls back what it has not committed. */
  readonly signal?: AbortSignal;
  /** The timeout of the import, in milliseconds. Default 0, which disables it. */
  readonly timeoutMs?: number;
  readonly onProgress?: (progress: ImportProgress) => void;
}

export interface ImportSqlOptions extends ImportOptions {
  /** Run all statements in one transaction. Default `false`. */
  readonly transaction?: boolean;
}

export interface ImportDatabaseOptions extends ImportOptions {
  /** Delete existing rows in the imported tables. Default `false`, which makes the import fail if there are any. */
  readonly replace?: boolean;
  /** Tables, views, indexes and triggers to leave out. */
  readonly exclude?: readonly string[];
}

const POLL_INTERVAL_MS = 500;
const CHUNK_BYTES = 1024 * 1024;

export async function sendSql(
  client: MicroclusterClient,
  script: AsyncIterable<Uint8Array>,
  options: ImportSqlOptions,
): Promise<ImportedSql> {
  const query = options.transaction === true ? { transaction: '1' } : {};
  return importedSqlSchema.parse(await send(client, SQL_IMPORT_PATH, query, script, options));
}

/** Uploads the database with its write-ahead log and journal. The files are never modified. */
export async function sendDatabase(
  client: MicroclusterClient,
  file: string,
  options: ImportDatabaseOptions,
): Promise<ImportedDatabase> {
  // Resolve a link, because SQLite keeps the log and the journal next to its target.
  const files = await inspect(await realpath(file).catch(() => file));
  const [database, ...logs] = files;
  // The header of the database file knows neither the log nor the excluded tables.
  const isWhole = logs.every(({ size }) => size === 0) && (options.exclude ?? []).length === 0;
  const query = {
    ...(isWhole && database !== undefined && (await dataSizeQuery(database.path))),
    ...Object.fromEntries(files.map(({ parameter, size }) => [parameter, String(size)])),
    exclude: JSON.stringify(options.exclude ?? []),
    ...(options.replace === true && { replace: '1' }),
  };
  const response = await send(client, DATABASE_IMPORT_PATH, query, contentsOf(files), options);
  return importedDatabaseSchema.parse(response);
}

interface DatabaseFile {
  readonly parameter: string;
  readonly path: string;
  /** 0 if the file does not exist. */
  readonly size: number;
  readonly modifiedMs: number;
}

function inspect(database: string): Promise<DatabaseFile[]> {
  return Promise.all(
    DATABASE_FILES.map(async ({ parameter, suffix }) => {
      const path = `${database}${suffix}`;
      const status = await stat(path).catch((error: NodeJS.ErrnoException) => {
        if (suffix === '' || !['ENOENT', 'ENOTDIR'].includes(error.code ?? '')) throw error;
      });
      if (status?.isFile() === false) {
        throw new InvalidValueError(
          `${path} is not a regular file. Pass the path of a SQLite database.`,
        );
      }
      const size = status?.size ?? 0;
      return { parameter, path, size, modifiedMs: size === 0 ? 0 : (status?.mtimeMs ?? 0) };
    }),
  );
}

/**
 * Throws before the last chunk completes the upload if a file changed while it was read, because the copy could be
 * inconsistent.
 */
async function* contentsOf(files: readonly DatabaseFile[]): AsyncGenerator<Uint8Array> {
  for (const { path, size } of files) {
    if (size > 0) yield* createReadStream(path, { end: size - 1, highWaterMark: CHUNK_BYTES });
  }
  const database = files[0]?.path ?? '';
  if (JSON.stringify(await inspect(database)) === JSON.stringify(files)) return;
  throw new InvalidValueError(
    `${database} changed while it was read. Stop the program that writes to it. Nothing was imported.`,
  );
}

async function send(
  client: MicroclusterClient,
  path: string,
  query: Readonly<Record<string, string>>,
  input: AsyncIterable<Uint8Array>,
  { signal, timeoutMs = 0, onProgress }: ImportOptions,
): Promise<unknown> {
  const limits = { timeoutMs, ...(signal && { signal }) };
  // Detect a daemon without import support before consuming any input.
  await client.request('GET', IMPORTS_PATH, limits);
  const id = randomUUID();
  let inputError: unknown;
  async function* upload(): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    try {
      for await (const chunk of input) {
        bytes += chunk.length;
        onProgress?.({ phase: 'upload', bytes });
        yield chunk;
      }
    } catch (error) {
      // Keep the input's error, which the request would otherwise report as a lost connection.
      if (!body.destroyed) inputError = error;
      throw error;
    }
  }
  const body: Readable = Readable.from(upload(), { objectMode: false });
  const finished = new AbortController();
  const polling = onProgress && pollProgress(client, id, onProgress, finished.signal);
  try {
    return await client.request('POST', path, { ...limits, query: { ...query, id }, body });
  } catch (error) {
    throw inputError ?? error;
  } finally {
    body.destroy();
    finished.abort();
    await polling;
  }
}

/** Runs until `signal` aborts. A failed poll is ignored. */
async function pollProgress(
  client: MicroclusterClient,
  id: string,
  onProgress: (progress: ImportProgress) => void,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const running = await sleep(POLL_INTERVAL_MS, { signal })
      .then(() => client.request('GET', IMPORTS_PATH, { signal }))
      .then((response) => runningImportsSchema.parse(response))
      .catch(() => []);
    const own = running.find((candidate) => candidate.id === id);
    if (own !== undefined) onProgress({ phase: 'apply', done: own.done, total: own.total });
  }
}
