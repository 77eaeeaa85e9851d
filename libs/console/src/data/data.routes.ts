/** The routes that browse the application's tables. A table's name is a query parameter, because it can be `..`. */
import { DqliteDataSource, isDqliteError } from '@microcluster/dqlite';
import { ManagementRoute, type ManagementRequest } from '@microcluster/nest';
import { BadRequestException, Injectable, ServiceUnavailableException } from '@nestjs/common';
import { z } from 'zod';
import { Catalog } from './catalog.js';
import type { RowDetail, TablePage, TableSchema, TableSizes, TableSummary } from './data.types.js';
import { MAX_ROWS, TableRows } from './table-rows.js';
import { readSchema } from './table-schema.js';
import { readSizes } from './table-sizes.js';

/** For all queries of one request. It limits a view, whose query can take any time. */
const DEADLINE_MS = 5000;
/** Measuring the tables takes a few seconds per GiB. */
const SIZES_DEADLINE_MS = 30_000;
const READ = { scope: 'data:read' };

const querySchema = z.object({
  table: z.string(),
  offset: z.coerce.number().int().min(0).lt(MAX_ROWS).default(0),
  sort: z.string().optional(),
  order: z.enum(['asc', 'desc']).default('asc'),
  key: z.string().optional(),
});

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
    const { table } = parseQuery(request.query);
    return this.withCatalog(request, (catalog) => readSchema(catalog, catalog.find(table)));
  }

  @ManagementRoute('GET', 'console/tables/rows', READ)
  async rows(request: Request): Promise<TablePage> {
    const { table, ...position } = parseQuery(request.query);
    return this.withCatalog(request, async (catalog) => {
      const rows = await TableRows.open(catalog, catalog.find(table));
      return rows.page(position);
    });
  }

  @ManagementRoute('GET', 'console/tables/row', READ)
  async row(request: Request): Promise<RowDetail> {
    const { table, key, ...position } = parseQuery(request.query);
    return this.withCatalog(request, async (catalog) => {
      const rows = await TableRows.open(catalog, catalog.find(table));
      return key === undefined ? rows.rowAt(position) : rows.rowByKey(key);
    });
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

function parseQuery(query: URLSearchParams): z.output<typeof querySchema> {
  const parsed = querySchema.safeParse(Object.fromEntries(query));
  if (parsed.success) return parsed.data;
  const problems = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
  throw new BadRequestException(`Invalid query parameters: ${problems.join('; ')}`);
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
