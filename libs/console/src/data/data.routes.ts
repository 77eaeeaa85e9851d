/** The routes that browse the application's tables. A table's name is a query parameter, because it can be `..`. */
import { DqliteDataSource, isDqliteError } from '@microcluster/dqlite';
import { ManagementRoute, type ManagementRequest } from '@microcluster/nest';
import { exportList, parseListQuery, streamRows, type ExportValue } from '@microcluster/nest/lists';
import { BadRequestException, Injectable, ServiceUnavailableException } from '@nestjs/common';
import { Catalog } from './catalog.js';
import type { RowDetail, TablePage, TableSchema, TableSizes, TableSummary } from './data.types.js';
import { parseExact } from './exact-values.js';
import { TableRows } from './table-rows.js';
import { readSchema } from './table-schema.js';
import { readSizes } from './table-sizes.js';

/** For all queries of one request. It limits the search of a huge table, and a view, which can take any time. */
const DEADLINE_MS = 10_000;
/** Measuring the tables takes a few seconds per GiB. */
const SIZES_DEADLINE_MS = 30_000;
const READ = { scope: 'data:read' };

type Request = Pick<ManagementRequest, 'query' | 'signal' | 'hasScope'>;

@Injectable()
export class DataRoutes {
  constructor(private readonly dataSource: DqliteDataSource) {}

  @ManagementRoute('GET', 'console/tables', READ)
  tables(request: Request): Promise<TableSummary[]> {
    return this.withCatalog(request, async ({ tables }) =>
      tables.map(({ name, type }) => ({ name, type })),
    );
  }

  @ManagementRoute('GET', 'console/tables/sizes', READ)
  sizes(request: Request): Promise<TableSizes> {
    return this.withCatalog(request, readSizes, SIZES_DEADLINE_MS);
  }

  @ManagementRoute('GET', 'console/tables/schema', READ)
  async schema(request: Request): Promise<TableSchema> {
    const table = tableIn(request);
    return this.withCatalog(request, (catalog) => readSchema(catalog, catalog.find(table)));
  }

  @ManagementRoute('GET', 'console/tables/rows', READ)
  async rows(request: Request): Promise<TablePage> {
    const query = parseListQuery(request.query);
    return this.withRows(request, (rows) => rows.page(query));
  }

  @ManagementRoute('GET', 'console/tables/row', READ)
  async row(request: Request): Promise<RowDetail> {
    const key = request.query.get('key');
    const query = parseListQuery(request.query);
    return this.withRows(request, (rows) =>
      key === null ? rows.rowAt(query) : rows.rowByKey(key),
    );
  }

  /** The statement runs after the transaction of its check, so that a slow download takes only a stream's connection. */
  @ManagementRoute('GET', 'console/tables/export', { ...READ, audit: 'table.export' })
  async export(request: Request & Pick<ManagementRequest, 'audit'>): Promise<unknown> {
    request.audit({ target: tableIn(request) });
    const query = parseListQuery(request.query);
    return exportList(request.query, () =>
      this.withRows(request, async (rows) => ({
        columns: rows.names,
        rows: exactRows(streamRows(this.dataSource, await rows.all(query), request.signal)),
      })),
    );
  }

  private withRows<T>(request: Request, work: (rows: TableRows) => Promise<T>): Promise<T> {
    const table = tableIn(request);
    return this.withCatalog(request, async (catalog) =>
      work(await TableRows.open(catalog, catalog.find(table))),
    );
  }

  /** A feature's tables can hold credentials, so they need the scope that could read them anyway. */
  private async withCatalog<T>(
    { signal, hasScope }: Request,
    work: (catalog: Catalog) => Promise<T>,
    deadlineMs: number = DEADLINE_MS,
  ): Promise<T> {
    try {
      return await this.dataSource.readTransaction(
        async (manager) => work(await Catalog.load(manager, hasScope('sql'))),
        { signal, deadlineMs, consistency: 'linearizable' },
      );
    } catch (error) {
      throw explain(error, deadlineMs);
    }
  }
}

function tableIn({ query }: Request): string {
  const table = query.get('table');
  if (table !== null) return table;
  throw new BadRequestException('The query parameter "table" is missing');
}

async function* exactRows(results: AsyncIterable<object>): AsyncGenerator<ExportValue[]> {
  for await (const result of results) yield Object.values(result).map(parseExact);
}

function explain(error: unknown, deadlineMs: number): unknown {
  const cause = error instanceof Error && 'driverError' in error ? error.driverError : error;
  if (isDqliteError(cause, 'TIMEOUT')) {
    return new ServiceUnavailableException(
      `The query was canceled after ${deadlineMs / 1000} s. Either it is too slow, or this member cannot reach a leader`,
      { cause },
    );
  }
  // The generated SQL is valid, so the definition is at fault, as in a view of a table that has been dropped.
  if (isDqliteError(cause, 'SQL')) {
    const reason = cause.serverMessage ?? cause.message;
    return new BadRequestException(`This table or view cannot be read: ${reason}`, { cause });
  }
  return error;
}
