/** TypeORM's abstract SQLite driver, over an engine with a pool instead of a single connection. */
import type { EntityMetadata, ObjectLiteral, ReplicationMode, TableColumn } from 'typeorm';
import { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { OrmUtils } from 'typeorm/util/OrmUtils.js';
import { DqliteError } from '../errors/index.js';
import {
  declaredType,
  fromDriver,
  isBigint,
  NOW,
  safeDeclaration,
  wasDeclaredAs,
} from './column-types.js';
import { alreadyConverted } from './converted.js';
import type { DqliteDataSource } from './data-source.js';
import type { SqlEngine } from '../engine/engine.js';
import { JoinedQueryRunner } from './joined-query-runner.js';
import { PooledQueryRunner } from './pooled-query-runner.js';
import { currentOptions } from './query-options.js';
import { surroundingRunner } from './surrounding-transaction.js';
import { shownText } from './shown-texts.js';

/** How TypeORM sets the update and delete date columns of an UPDATE, which a comment or a WITH may precede. */
const TYPEORM_NOW =
  /CURRENT_TIMESTAMP(?<=\bUPDATE .* SET .*" = CURRENT_TIMESTAMP)(?=,| WHERE| RETURNING|$)/gs;

/** The default of its date columns, which has seconds only. */
const TYPEORM_NOW_DEFAULT = "datetime('now')";

export class PooledDriver extends AbstractSqliteDriver {
  private current: SqlEngine | undefined;

  /** @param source the engine, or how to make it when the data source is initialized */
  constructor(
    dataSource: DqliteDataSource,
    private readonly source: SqlEngine | (() => SqlEngine),
  ) {
    super(dataSource);
    this.supportedDataTypes = [...this.supportedDataTypes, 'bool'];
    this.mappedDataTypes = {
      ...this.mappedDataTypes,
      createDateDefault: NOW,
      updateDateDefault: NOW,
    };
  }

  /**
   * The engine, once it is open.
   *
   * @throws DqliteError `NOT_OPEN` before the data source is initialized and after it is destroyed
   */
  get engine(): SqlEngine {
    if (!this.current?.isOpen)
      throw new DqliteError('NOT_OPEN', { what: 'The database connection' });
    return this.current;
  }

  override async connect(): Promise<void> {
    if (typeof this.source !== 'function') {
      await this.source.open(currentOptions());
      this.current = this.source;
      return;
    }
    const engine = this.source();
    try {
      await engine.open(currentOptions());
    } catch (error) {
      await engine.close();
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
   * A runner that takes part in the transaction that surrounds the caller, if there is one. Otherwise mode `slave` makes
   * one that only reads: its transactions are deferred and refuse to write.
   */
  createQueryRunner(mode: ReplicationMode): PooledQueryRunner {
    const around = surroundingRunner();
    if (around instanceof PooledQueryRunner && around.driver === this) {
      const shared = around.share();
      if (shared) return new JoinedQueryRunner(this, around, shared);
    }
    return new PooledQueryRunner(this, mode);
  }

  override normalizeType(column: Parameters<AbstractSqliteDriver['normalizeType']>[0]): string {
    const type: unknown = column.type;
    if (isBigint(column) && isIncremented(column)) return 'integer';
    if (type === BigInt) return 'bigint';
    if (typeof type === 'function' && type.prototype instanceof Uint8Array) return 'blob';
    return declaredType(super.normalizeType(column));
  }

  override createFullType(column: TableColumn): string {
    return safeDeclaration(super.createFullType(column));
  }

  /**
   * Calls a column of a table what TypeORM calls it. One that its own driver or an earlier release has made is no different
   * from one that would be made today.
   *
   * @param metadata the column's, if an entity has it
   */
  describeColumn(column: TableColumn, metadata: ColumnMetadata | undefined): void {
    column.type = declaredType(column.type);
    if (metadata === undefined) return;
    const type = this.normalizeType(metadata);
    if (wasDeclaredAs(type, column.type)) {
      Object.assign(column, { type, precision: metadata.precision });
    }
    if (column.default === TYPEORM_NOW_DEFAULT && this.normalizeDefault(metadata) === NOW) {
      column.default = NOW;
    }
  }

  override preparePersistentValue(value: unknown, column: ColumnMetadata): unknown {
    const prepared: unknown = super.preparePersistentValue(value, column);
    // A property declared string may hold a 64-bit integer; it is stored and compared as one.
    return isBigint(column) && typeof prepared === 'string' && /^-?\d{1,19}$/.test(prepared)
      ? BigInt(prepared)
      : prepared;
  }

  override prepareHydratedValue(value: unknown, column: ColumnMetadata): unknown {
    const converted = alreadyConverted(value);
    if (converted !== undefined) return converted.value;
    return super.prepareHydratedValue(fromDriver(value, column), column);
  }

  /** Shows what the base class does; see {@link shownText} for what is sent. */
  override escapeQueryWithParameters(sql: string, parameters: ObjectLiteral): [string, unknown[]] {
    return shownText(sql, parameters, (text) => text.replace(TYPEORM_NOW, NOW));
  }

  /** JSON is stored as text, which every SQLite reads: only 3.45 and later have a binary form, and dqlite is often older. */
  override wrapWithJsonFunction(value: string, column: ColumnMetadata): string {
    return column.type === 'jsonb' ? `json(${value})` : value;
  }

  override normalizeDefault(column: ColumnMetadata): string | undefined {
    return super.normalizeDefault(column)?.replace(/^jsonb(?=\()/, 'json');
  }

  /** Allows `returning()`, and makes TypeORM complete entities from the rows that our query builders read back. */
  override isReturningSqlSupported(): boolean {
    return true;
  }

  /**
   * What the database gave to row `index` of `count`.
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

function isIncremented(column: object): boolean {
  return (
    'isGenerated' in column &&
    column.isGenerated === true &&
    'generationStrategy' in column &&
    column.generationStrategy === 'increment'
  );
}
