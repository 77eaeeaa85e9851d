/** Imports SQL scripts and SQLite databases (protocol.md, "Imports"). */
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { z } from 'zod';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { discardUpload } from '../../operations/import/discard-upload.js';
import { importDatabase } from '../../operations/import/import-database.js';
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
  type ImportRun,
} from '../../operations/import/import-protocol.js';
import { importSql } from '../../operations/import/import-sql.js';
import { receiveUpload } from '../../operations/import/receive-upload.js';
import { StorageSurvey } from '../../operations/resources/storage-survey.js';
import { DATA_SIZE_DOC, statedDataSize } from '../../operations/resources/upload-size.js';
import { Features } from '../../settings/features.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { StateDirectory } from '../../state/state-directory.js';
import { withScratchDirectory } from '../../state/wipe.js';
import { sqlLimits } from '../cluster/sql-limits.js';

type RunningImport = z.output<typeof runningImportsSchema>[number];

const ID = 'Identifies the import in the list of running imports.';

@Injectable()
export class ImportEndpoints {
  private readonly running = new Map<CoreRequest, RunningImport>();

  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
    private readonly state: StateDirectory,
    private readonly features: Features,
    private readonly survey: StorageSurvey,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('GET', IMPORTS_PATH, {
    scope: 'sql',
    doc: { summary: 'List the running imports with their progress', reply: runningImportsSchema },
  })
  list(): RunningImport[] {
    return [...this.running.values()];
  }

  @CoreRoute('POST', SQL_IMPORT_PATH, {
    scope: 'sql',
    audit: 'import.sql',
    streamsBody: true,
    doc: {
      summary: 'Run the SQL script in the body',
      query: { id: ID, transaction: '`1` runs the script in one transaction.' },
      reply: importedSqlSchema,
    },
  })
  async sql(request: CoreRequest): Promise<ImportedSql> {
    const transaction = request.query.get('transaction') === '1';
    const limits = await sqlLimits();
    return this.withUpload(request, [{ suffix: '', bytes: Infinity }], (file, run) =>
      importSql(this.runtime.operatorSql, file, { ...run, transaction, limits }),
    );
  }

  @CoreRoute('POST', DATABASE_IMPORT_PATH, {
    scope: 'sql',
    audit: 'import.database',
    streamsBody: true,
    doc: {
      summary: 'Import the SQLite database in the body',
      query: {
        id: ID,
        database:
          'The size in bytes of the database file at the start of the body. Default: the whole body.',
        wal: 'The size in bytes of the write-ahead log, which follows the database file.',
        journal: 'The size in bytes of the rollback journal, which comes last.',
        replace: '`1` deletes the existing rows of the imported tables.',
        exclude: 'A JSON array of the tables, views, indexes and triggers to skip.',
        ...DATA_SIZE_DOC,
      },
      reply: importedDatabaseSchema,
    },
  })
  async database(request: CoreRequest): Promise<ImportedDatabase> {
    const { query } = request;
    const replace = query.get('replace') === '1';
    const exclude = parameter(query, 'exclude', z.array(z.string())) ?? [];
    const parts = DATABASE_FILES.map(({ parameter: name, suffix }) => ({
      suffix,
      bytes: parameter(query, name, z.int().min(0)) ?? (suffix === '' ? Infinity : 0),
    }));
    await this.survey.requireRoom('import', statedDataSize(query) ?? 0, request.signal);
    const imported = await this.withUpload(request, parts, (file, run) =>
      importDatabase(this.runtime.observedSql, file, {
        ...run,
        replace,
        exclude,
        features: this.features.all,
        requireRoom: (bytes) => this.survey.requireRoom('import', bytes, run.signal),
      }),
    );
    const { tables, rows } = imported;
    this.args.logger.log({ event: 'database-imported', tables, rows });
    return imported;
  }

  /** Stores the body in a temporary directory, and calls `work` with the path of its first part. */
  private withUpload<T>(
    request: CoreRequest,
    parts: readonly { readonly suffix: string; readonly bytes: number }[],
    work: (file: string, run: ImportRun) => Promise<T>,
  ): Promise<T> {
    const { bodyStream, query, signal } = request;
    return withScratchDirectory(this.state.path, randomUUID(), async (directory) => {
      const file = path.join(directory, 'import');
      const id = query.get('id') ?? '';
      try {
        await receiveUpload(
          bodyStream ?? Readable.from([]),
          parts.map(({ suffix, bytes }) => ({ file: `${file}${suffix}`, bytes })),
          { directory: this.state.path, minimumFreeBytes: this.args.minimumFreeBytes },
        );
        return await work(file, {
          signal: anySignal(signal, this.daemon.drained),
          onProgress: (done, total) => void this.running.set(request, { id, done, total }),
          onRead: () => discardUpload(file),
        });
      } catch (cause) {
        if (!signal.aborted) throw cause;
        // The client has disconnected, which is not a bug in the daemon.
        this.args.logger.log({ event: 'import-aborted', reason: errorMessage(cause) });
        throw new InvalidValueError('The client aborted the import', { cause });
      } finally {
        this.running.delete(request);
      }
    });
  }
}

/** Parses a query parameter whose value is JSON. */
function parameter<T>(query: URLSearchParams, name: string, schema: z.ZodType<T>): T | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    throw new InvalidValueError(`Invalid value for the query parameter "${name}"`, { cause });
  }
}
