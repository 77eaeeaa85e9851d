/** The rows of a `list()` that returns a repository. SQL selects their rowids, and TypeORM loads the entities. */
import type { SqlParameter } from '@microcluster/dqlite';
import {
  SqlList,
  type ListQuery,
  type SqlListColumn,
  type SqlStatement,
} from '@microcluster/nest/lists';
import type { EntityMetadata, ObjectLiteral, SelectQueryBuilder } from 'typeorm';
import { quoteName } from '../data/catalog.js';
import { rememberEntity } from '../hidden-columns.js';
import { BYTE_UNITS } from '../number-format.js';
import { describeColumn, MAX_COLUMNS, type Column } from './cells.js';
import type { ConsoleRepositoryRows } from './decorators.js';
import type { PageColumn, TableColumn } from './pages.types.js';
import type { RowSource, SourceContext } from './row-source.js';

type EntityColumn = EntityMetadata['columns'][number];

const ALIAS = 'listed';
const ROWID = `"${ALIAS}"._rowid_`;
const CHUNK_ROWS = 1_000;
const TIME_TYPE = /^(?:datetime|timestamp)/;

export class RepositorySource implements RowSource {
  readonly columns: readonly TableColumn[];
  private readonly metadata: EntityMetadata;
  private readonly table: string;

  constructor(
    private readonly listed: ConsoleRepositoryRows,
    private readonly context: SourceContext,
  ) {
    this.metadata = listed.repository.metadata;
    this.table = quoteName(this.metadata.tableName);
    if (this.metadata.tableType === 'view' || this.metadata.withoutRowid === true) {
      throw context.misuse(
        'a view or a table without rowid needs list() to return { rows, total }',
      );
    }
    const { columns: stored, relations } = this.metadata;
    const loaded = relations.filter(
      ({ isEager, propertyPath }) => isEager || listed.relations?.[propertyPath],
    );
    const own = [...stored.filter(({ isSelect, isVirtual }) => isSelect && !isVirtual), ...loaded];
    const columns: readonly Column[] =
      context.declared ?? own.slice(0, MAX_COLUMNS).map((it) => ({ name: it.propertyPath }));
    this.columns = columns
      .filter(({ detailsOnly }) => detailsOnly !== true)
      .map((column) => this.describe(column));
  }

  async page(query: ListQuery): ReturnType<RowSource['page']> {
    const page = await this.list(query).page<{ id: string }>(this.idSql, (...statement) =>
      this.query(statement),
    );
    return { ...page, rows: await this.load(page.rows.map(({ id }) => id)) };
  }

  /** Has each row once that matches at the start, and holds no connection while the client receives them. */
  async *all(query: ListQuery): AsyncGenerator<object> {
    const [sql, parameters] = this.list(query).all(`${this.table}._rowid_ AS id`);
    const [found] = await this.query<{ ids: string | null }>([
      `SELECT group_concat(id) AS ids FROM (${sql} LIMIT -1)`,
      parameters,
    ]);
    const chunks = found?.ids?.matchAll(new RegExp(`(?:-?\\d+,?){1,${CHUNK_ROWS}}`, 'g')) ?? [];
    for (const [chunk] of chunks) yield* await this.load(chunk.split(',').filter(Boolean));
  }

  /** The key is compared with the stored value, and with the value that a transformer makes of it. */
  async candidates(key: string): Promise<object[]> {
    const column = this.storedColumn(this.context.key);
    if (column === undefined) {
      throw this.context.misuse(`set "key" to a column of ${this.metadata.name}`);
    }
    const stored = [column.transformer ?? []]
      .flat()
      .reduce<SqlParameter>((it, transformer) => transformer.to(it), key);
    const rows = await this.query<{ id: string }>([
      `SELECT ${this.idSql} FROM ${this.table} WHERE ${this.qualified(column)} IN (?, ?)`,
      [key, stored],
    ]);
    return this.load(rows.map(({ id }) => id));
  }

  /** As text, because a rowid can exceed 2^53. */
  private get idSql(): string {
    return `CAST(${this.table}._rowid_ AS TEXT) AS id`;
  }

  private describe(column: Column): TableColumn {
    const stored = this.storedColumn(column.name);
    const isTime = stored !== undefined && TIME_TYPE.test(this.typeOf(stored));
    const inferred = isTime && column.tones === undefined ? 'time' : undefined;
    // The database compares stored values, which users do not see if the column has a transformer.
    const allows = (option = stored?.transformer === undefined): boolean =>
      stored !== undefined && option;
    return {
      ...describeColumn({ ...column, type: column.type ?? inferred }, []),
      sortable: allows(column.sortable),
      filterable: allows(column.filterable),
    };
  }

  private list(query: ListQuery): SqlList {
    const { where, order = this.metadata.orderBy ?? {} } = this.listed;
    const key = `${this.table}._rowid_`;
    const isRestricted =
      where !== undefined ||
      this.metadata.deleteDateColumn !== undefined ||
      this.metadata.tableType === 'entity-child';
    const [allowed, parameters] = this.builder().select(ROWID, 'id').getQueryAndParameters();
    return new SqlList(
      {
        from: this.table,
        where: isRestricted ? [`${key} IN (${allowed})`, parameters] : undefined,
        columns: this.columns.flatMap((column) => this.sqlColumn(column) ?? []),
        order: Object.entries(order).map(([name, direction]) => {
          const column = this.storedColumn(name);
          if (column === undefined) throw this.context.misuse(`"${name}" in order is not a column`);
          const word = typeof direction === 'object' ? direction.order : direction;
          return `${this.qualified(column)} ${word?.toUpperCase() === 'DESC' ? 'DESC' : 'ASC'}`;
        }),
        key: [key],
      },
      query,
    );
  }

  private sqlColumn({ name, type }: PageColumn): SqlListColumn | undefined {
    const column = this.storedColumn(name);
    if (column === undefined) return undefined;
    const value = this.qualified(column);
    if (this.typeOf(column).startsWith('bool')) {
      return { name, value, shown: `CASE ${value} WHEN 1 THEN 'Yes' WHEN 0 THEN 'No' END` };
    }
    if (type === 'time') {
      const time = `iif(typeof(${value}) = 'text', ${value}, ${value} / 1000.0), 'auto'`;
      return { name, value: `strftime('%Y-%m-%dT%H:%M:%fZ', ${time})`, sort: value };
    }
    if (type === 'number') return { name, value, shown: numberSql(value) };
    if (type === 'bytes') return { name, value, shown: bytesSql(value) };
    return { name, value, sort: `${value} COLLATE NOCASE` };
  }

  /** The entities in the order of their rowids, except those that have been deleted or no longer match `where`. */
  private async load(ids: readonly string[]): Promise<object[]> {
    if (ids.length === 0) return [];
    const { relations } = this.listed;
    const builder = this.builder(relations)
      .addSelect(`CAST(${ROWID} AS TEXT)`, 'listed_row_number')
      .andWhere(`${ROWID} IN (${ids.join(', ')})`);
    for (const name of [this.context.key, ...(this.context.declared ?? []).map((it) => it.name)]) {
      if (this.storedColumn(name)?.isSelect === false) builder.addSelect(`${ALIAS}.${name}`);
    }
    const { raw, entities } = await builder.getRawAndEntities<{ listed_row_number: string }>();
    for (const entity of entities) rememberEntity(entity, this.metadata);
    // A join repeats the rows of an entity. The entities are in the order of their first rows.
    const loaded = [...new Set(raw.map((row) => row.listed_row_number))];
    const byId = new Map(loaded.map((id, at) => [id, entities[at]]));
    return ids.flatMap((id) => byId.get(id) ?? []);
  }

  private builder(
    relations?: ConsoleRepositoryRows['relations'],
  ): SelectQueryBuilder<ObjectLiteral> {
    const { repository } = this.listed;
    const where = satisfiable(this.listed.where ?? {}, this.metadata);
    const builder = repository.createQueryBuilder(ALIAS).setFindOptions({
      ...(where !== undefined && { where }),
      ...(relations !== undefined && { relations }),
    });
    return where === undefined ? builder.andWhere('0 = 1') : builder;
  }

  /** Plain SQL, because `portedFrom` would check the fragments of a query builder against another dialect. */
  private query<Row>([sql, parameters]: SqlStatement): Promise<Row[]> {
    return this.listed.repository.query<Row[]>(sql, [...parameters]);
  }

  /** `undefined` for a getter, a relation or another property that the table does not store. */
  private storedColumn(property: string): EntityColumn | undefined {
    return this.metadata.columns.find(
      (it) => it.propertyPath === property && !it.isVirtual && !it.isVirtualProperty,
    );
  }

  private qualified({ databaseName }: EntityColumn): string {
    return `${this.table}.${quoteName(databaseName)}`;
  }

  private typeOf(column: EntityColumn): string {
    return this.listed.repository.manager.dataSource.driver.normalizeType(column);
  }
}

/**
 * TypeORM ignores an empty list of alternatives, such as the sites of a user who has none, and then returns every row.
 *
 * @returns the condition without the alternatives that have such a list, or `undefined` if none remains
 */
function satisfiable(where: object, metadata: EntityMetadata, prefix = ''): object | undefined {
  if (Array.isArray(where)) {
    const kept = where.flatMap((it: object) => satisfiable(it, metadata, prefix) ?? []);
    return kept.length > 0 ? kept : undefined;
  }
  // Keep an operator or an entity, whose loaded relations can be empty.
  if (where.constructor !== Object) return where;
  const result: Record<string, unknown> = { ...where };
  for (const [name, value] of Object.entries(where)) {
    const path = prefix + name;
    if (typeof value !== 'object' || value === null) continue;
    const related = metadata.findRelationWithPropertyPath(path)?.inverseEntityMetadata;
    if (related === undefined && !metadata.hasEmbeddedWithPropertyPath(path)) continue;
    result[name] = satisfiable(value, related ?? metadata, related ? '' : `${path}.`);
    if (result[name] === undefined) return undefined;
  }
  return result;
}

/** What `formatNumber()` returns. */
function numberSql(value: string): string {
  const fraction = `iif(${value} = CAST(${value} AS INTEGER), '', substr(${value}, instr(${value}, '.')))`;
  return `(printf('%,d', ${value}) || ${fraction})`;
}

/** What `formatBytes()` returns. */
function bytesSql(value: string): string {
  const cases = BYTE_UNITS.map((unit, power) => {
    const size = `${value} / ${1024 ** power}.0`;
    return `WHEN ${size} < 1024 THEN printf('%,.*f ${unit}', ${size} < 100, ${size})`;
  });
  return `replace(CASE ${cases.join(' ')} END, '.0 ', ' ')`;
}
