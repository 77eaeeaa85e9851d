/** TypeORM's abstract SQLite driver, on an engine with a connection pool instead of a single connection. */
import {
  type ColumnType,
  type DataSource,
  type EntityMetadata,
  InstanceChecker,
  type ObjectLiteral,
  type ReplicationMode,
  TableColumn,
} from 'typeorm';
import { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import { AbstractSqliteQueryRunner } from 'typeorm/driver/sqlite-abstract/AbstractSqliteQueryRunner.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { TableUtils } from 'typeorm/schema-builder/util/TableUtils.js';
import { OrmUtils } from 'typeorm/util/OrmUtils.js';
import { tokens } from '../../sql/sql-tokens.js';
import { DqliteError } from '../../errors/index.js';
import {
  declaredType,
  fromDriver,
  isBigint,
  NOW,
  safeDeclaration,
  wasDeclaredAs,
} from '../values/column-types.js';
import { Hydrated } from './hydrated-values.js';
import { requireOriginal } from './original-methods.js';
import { defaultInUtc, translateDefault } from '../values/defaults.js';
import {
  ARRAY_TYPE,
  ENUM_TYPE,
  isSqliteCollation,
  mappedType,
  requireSupportedType,
  sqliteCollation,
} from '../values/mapped-types.js';
import { codecOf, decodeValue, encodeValue, exactTypeOf } from '../values/codecs.js';
import type { SqlEngine } from '../../engine/engine.js';
import { JoinedQueryRunner } from '../transactions/joined-query-runner.js';
import { PooledQueryRunner } from '../pooled-query-runner.js';
import { PreparedValue } from '../values/parameters.js';
import type { ValueRules } from '../values/value-rules.js';
import { currentOptions } from '../query-options.js';
import { ambientLevel } from '../transactions/transaction-scope.js';
import { copyParameter } from '../../values.js';
import { bindBuilderQuery } from '../query-path.js';

/** TypeORM's default for its date columns, which has only seconds. */
const TYPEORM_NOW_DEFAULT = "datetime('now')";

/** TypeORM's `ColumnType` lists only the types of its own drivers. */
const OWN_TYPES = [ENUM_TYPE, ARRAY_TYPE] as string[] as ColumnType[];

/** The methods of TypeORM's driver that an application must not replace, because this driver implements them itself. */
export const DRIVER_METHODS = [
  'connect',
  'createFullType',
  'createGeneratedMap',
  'disconnect',
  'escapeQueryWithParameters',
  'isReturningSqlSupported',
  'normalizeType',
  'prepareHydratedValue',
  'preparePersistentValue',
  'wrapWithJsonFunction',
];
const requireOriginalDriver = requireOriginal(
  'the SQLite driver',
  AbstractSqliteDriver,
  DRIVER_METHODS,
);
const requireOriginalRunner = requireOriginal(
  'the SQLite query runner',
  AbstractSqliteQueryRunner,
  [
    'clearTable',
    'commitTransaction',
    'connect',
    'rollbackTransaction',
    'startTransaction',
    'stream',
  ],
);

export class PooledDriver extends AbstractSqliteDriver {
  private current: SqlEngine | undefined;

  /** @param source the engine, or a factory that is called when the data source is initialized */
  constructor(
    dataSource: DataSource,
    private readonly source: SqlEngine | (() => SqlEngine),
    readonly rules: ValueRules,
  ) {
    super(dataSource);
    this.supportedDataTypes = [...this.supportedDataTypes, 'bool', 'citext', ...OWN_TYPES];
    this.withLengthColumnTypes = [...this.withLengthColumnTypes, ...OWN_TYPES];
    this.supportedIsolationLevels = [...this.supportedIsolationLevels, ...rules.isolationLevels];
    this.mappedDataTypes = {
      ...this.mappedDataTypes,
      createDateDefault: NOW,
      updateDateDefault: NOW,
    };
  }

  /**
   * The open engine.
   *
   * @throws DqliteError `NOT_OPEN` before the data source is initialized and after it is destroyed
   */
  get engine(): SqlEngine {
    if (!this.current?.isOpen)
      throw new DqliteError('NOT_OPEN', { what: 'The database connection' });
    return this.current;
  }

  override async connect(): Promise<void> {
    const engine = typeof this.source === 'function' ? this.source() : this.source;
    try {
      await engine.open(currentOptions());
    } catch (error) {
      // Leave a given engine to its owner, who may try to open it again.
      if (engine !== this.source) await engine.close();
      throw error;
    }
    this.current = engine;
  }

  override async disconnect(): Promise<void> {
    const engine = this.current;
    this.current = undefined;
    await engine?.close();
  }

  /**
   * Creates a runner that joins the ambient transaction, if there is one. Otherwise the mode `slave` creates a
   * read-only runner, whose transactions are deferred and reject writes.
   */
  createQueryRunner(mode: ReplicationMode): PooledQueryRunner {
    requireOriginalDriver();
    requireOriginalRunner();
    const level = ambientLevel(this);
    return level ? new JoinedQueryRunner(this, level) : new PooledQueryRunner(this, mode);
  }

  override normalizeType(column: Parameters<AbstractSqliteDriver['normalizeType']>[0]): string {
    const { isArray, isGenerated, generationStrategy } = column as Partial<ColumnMetadata>;
    const type: unknown = column.type;
    if (InstanceChecker.isColumnMetadata(column)) requireSupportedType(column);
    if (isArray === true && type !== 'simple-enum') return ARRAY_TYPE;
    const isIncremented = isGenerated === true && generationStrategy === 'increment';
    // SQLite auto-increments only a column that is declared exactly `integer`.
    if (isIncremented && (isBigint(column) || /int/.test(String(type)))) return 'integer';
    // Declare a decimal as real. Any other numeric type stores 10.00 as an integer, which divides without a remainder.
    if (this.rules.typeName?.(column) === 'decimal') return 'real';
    if (type === BigInt) return 'bigint';
    if (typeof type === 'function' && type.prototype instanceof Uint8Array) return 'blob';
    return mappedType(type) ?? declaredType(super.normalizeType(column));
  }

  override createFullType(column: TableColumn): string {
    if (column.type === ENUM_TYPE || column.type === ARRAY_TYPE) return column.type;
    return safeDeclaration(super.createFullType(column));
  }

  /**
   * Translates a loaded column to TypeORM's terms. A column that TypeORM's own driver or an earlier release created
   * then compares equal to one that this driver would create.
   *
   * @param metadata the column's metadata, if an entity has this column
   */
  describeColumn(column: TableColumn, metadata: ColumnMetadata | undefined): void {
    column.type = declaredType(column.type);
    if (metadata === undefined) return;
    const wanted = new TableColumn(TableUtils.createTableColumnOptions(metadata, this));
    const { type, length, precision, scale, isArray } = wanted;
    if (wasDeclaredAs(type, column.type)) Object.assign(column, { type, precision });
    // A declaration does not keep every option, such as the length of an enum or of an array's elements.
    if (this.createFullType(column) === this.createFullType(wanted)) {
      Object.assign(column, { type, length, precision, scale, isArray });
    }
    const isSameDefault =
      isSameSql(column.default, wanted.default) ||
      isSameSql(column.default, defaultInUtc(String(wanted.default))) ||
      column.default === super.normalizeDefault(metadata) ||
      (column.default === TYPEORM_NOW_DEFAULT && wanted.default === NOW);
    if (isSameDefault) column.default = wanted.default;
  }

  /** Also compares the collations that were mapped from MySQL or PostgreSQL. TypeORM ignores collations on SQLite. */
  override findChangedColumns(table: TableColumn[], columns: ColumnMetadata[]): ColumnMetadata[] {
    const changed = super.findChangedColumns(table, columns);
    return columns.filter((column) => {
      if (changed.includes(column)) return true;
      if (column.collation === undefined || isSqliteCollation(column.collation)) return false;
      const stored = table.find(({ name }) => name === column.databaseName);
      return stored !== undefined && sqliteCollation(stored) !== sqliteCollation(column);
    });
  }

  override preparePersistentValue(value: unknown, column: ColumnMetadata): unknown {
    if (value instanceof PreparedValue) return value.value;
    const codec = exactTypeOf(column) ?? codecOf(column);
    // Copy bytes, because an insert can wait for the table's definition before it sends them.
    return copyParameter(
      codec ? encodeValue(value, column, codec) : super.preparePersistentValue(value, column),
    );
  }

  override prepareHydratedValue(value: unknown, column: ColumnMetadata): unknown {
    if (value instanceof Hydrated) return value.value;
    const codec = codecOf(column);
    if (codec !== undefined) return decodeValue(value, column, codec);
    return super.prepareHydratedValue(fromDriver(value, column), column);
  }

  /** Returns the same SQL as the base class. See `display-sql.ts` for the SQL that is sent. */
  override escapeQueryWithParameters(sql: string, parameters: ObjectLiteral): [string, unknown[]] {
    return bindBuilderQuery({ sql, parameters }, this.dataSource);
  }

  /**
   * Stores JSON as text, which every SQLite version reads. The binary form needs 3.45, and dqlite often runs on an
   * older one.
   */
  override wrapWithJsonFunction(value: string, column: ColumnMetadata): string {
    return column.type === 'jsonb' ? `json(${value})` : value;
  }

  override normalizeDefault(column: ColumnMetadata): string | undefined {
    const sql = super.normalizeDefault(column)?.replace(/^jsonb(?=\()/, 'json');
    return sql === undefined ? undefined : translateDefault(column, sql);
  }

  /** Allows `returning()`, and makes TypeORM complete entities from the rows that our query builders read back. */
  override isReturningSqlSupported(): boolean {
    return true;
  }

  /**
   * Maps the values that the database generated for row `index` of `count` to the entity's properties.
   *
   * @param result the row that was read back, or the id of the last row
   */
  override createGeneratedMap(
    metadata: EntityMetadata,
    result: unknown,
    index = 0,
    count = 1,
  ): ObjectLiteral | undefined {
    if (typeof result === 'object' && result !== null) return this.mapRow(metadata, result);
    if (typeof result !== 'number' && typeof result !== 'bigint') return undefined;
    const column = metadata.generatedColumns.find((it) => it.generationStrategy === 'increment');
    if (!column || !result) return undefined;
    const behind = count - index - 1;
    const id = typeof result === 'bigint' ? result - BigInt(behind) : result - behind;
    return this.mapRow(metadata, { [column.databaseName]: id });
  }

  private mapRow(metadata: EntityMetadata, row: object): ObjectLiteral {
    const map: ObjectLiteral = {};
    for (const [name, value] of Object.entries(row)) {
      const column = metadata.findColumnWithDatabaseName(name);
      if (!column) continue;
      OrmUtils.mergeDeep(map, column.createValueMap(this.prepareHydratedValue(value, column)));
    }
    return map;
  }
}

/** Whether both are SQL and differ only in whitespace, which `migration:generate --pretty` changes. */
function isSameSql(first: unknown, second: unknown): boolean {
  if (typeof first !== 'string' || typeof second !== 'string') return false;
  return spacedTokens(first) === spacedTokens(second);
}

function spacedTokens(sql: string): string {
  return Array.from(tokens(sql), ({ start, end }) => sql.slice(start, end)).join(' ');
}
