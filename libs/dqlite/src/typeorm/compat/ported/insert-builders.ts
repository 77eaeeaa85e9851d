/** The INSERT builders for `portedFrom`. They take the branches that TypeORM takes for PostgreSQL and MySQL. */
import type {
  EntityMetadata,
  InsertResult,
  ObjectLiteral,
  QueryResult,
  QueryRunner,
} from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DqliteError } from '../../../errors/index.js';
import { isBigint } from '../../values/column-types.js';
import type { Inserted } from '../../writes/insert-and-read.js';
import type { InsertedValue } from '../../writes/inserted-keys.js';
import { InvalidValue } from '../../values/parameters.js';
import { withDriverFields } from '../../values/ported/driver-errors.js';
import {
  conflictColumns,
  mysqlConflictClause,
  postgresConflictClause,
} from '../../values/ported/upserts.js';
import type { BuiltQuery } from '../../writes/read-back.js';
import { interceptQuery } from '../execute-hooks.js';
import { DqliteInsertQueryBuilder } from '../insert-query-builder.js';
import { toQueryFailedError } from '../query-events.js';
import type { Upsert } from '../../writes/upserts.js';

abstract class PortedInsertBuilder<E extends ObjectLiteral> extends DqliteInsertQueryBuilder<E> {
  private dqliteWritten: QueryResult | undefined;

  protected abstract withConflictClause(insert: string, upsert: Upsert): string;
  /** Whether the database generates the id although the application has passed `value`. */
  protected abstract discardsId(column: ColumnMetadata, value: unknown): boolean;
  /** @param raw the result without `portedFrom` */
  protected abstract toDriverResult(written: QueryResult, raw: unknown): unknown;

  override async execute(): Promise<InsertResult> {
    this.dqliteWritten = undefined;
    const result = await super.execute();
    if (this.dqliteWritten) result.raw = this.toDriverResult(this.dqliteWritten, result.raw);
    return result;
  }

  protected override obtainQueryRunner(): QueryRunner {
    const runner = super.obtainQueryRunner();
    return interceptQuery(runner, runner !== this.queryRunner, async (insert) => {
      this.dqliteWritten = await this.send(runner, insert);
      return this.dqliteWritten;
    });
  }

  protected send(runner: QueryRunner, insert: BuiltQuery): Promise<QueryResult> {
    return runner.query(...insert, true);
  }

  protected override createWriteExpression(): string {
    const { expressionMap, upsert } = this;
    const { onUpdate, insertFromSelect } = expressionMap;
    // Add a WHERE, or SQLite would parse ON CONFLICT as the condition of a join.
    if (this.hasConflictClause && insertFromSelect?.expressionMap.wheres.length === 0) {
      expressionMap.insertFromSelect = insertFromSelect.clone();
      expressionMap.insertFromSelect.expressionMap.wheres = [{ type: 'simple', condition: '1' }];
    }
    if (upsert === undefined) return super.createWriteExpression();
    const { onIgnore } = expressionMap;
    let insert: string;
    try {
      Object.assign(expressionMap, { onUpdate: undefined, onIgnore: false });
      insert = super.createWriteExpression();
    } finally {
      Object.assign(expressionMap, { onUpdate, onIgnore });
    }
    return this.withConflictClause(insert, upsert);
  }

  /** For a computed column without a value, TypeORM would send DEFAULT, which SQLite lacks. */
  protected override getInsertedColumns(): ColumnMetadata[] {
    const hasValue = (column: ColumnMetadata): boolean =>
      this.getValueSets().some((valueSet) => column.getEntityValue(valueSet) !== undefined);
    return super.getInsertedColumns().filter((it) => it.asExpression === undefined || hasValue(it));
  }

  protected override createColumnValueExpression(
    valueSets: ObjectLiteral[],
    index: number,
    column: ColumnMetadata,
  ): string {
    const isDiscarded =
      column.generationStrategy === 'increment' &&
      this.discardsId(column, column.getEntityValue(valueSets[index] ?? {}));
    if (!isDiscarded) return super.createColumnValueExpression(valueSets, index, column);
    this.dqliteRows[index]?.set(column, { sql: 'NULL', kind: 'null' });
    return 'NULL';
  }

  /** RETURNING shows which of several rows were not ignored. */
  protected override get completesEntities(): boolean {
    return true;
  }

  protected override get conflictTarget(): readonly string[] | undefined {
    return this.upsert || (this.hasConflictClause && this.dqliteRows.length > 1) ? [] : undefined;
  }

  protected get upsert(): Upsert | undefined {
    return this.expressionMap.onUpdate;
  }

  protected get entity(): EntityMetadata | undefined {
    const { mainAlias } = this.expressionMap;
    return mainAlias?.hasMetadata ? mainAlias.metadata : undefined;
  }
}

export class PostgresInsertBuilder<E extends ObjectLiteral> extends PortedInsertBuilder<E> {
  protected override get upsert(): Upsert | undefined {
    return this.expressionMap.onIgnore ? undefined : super.upsert;
  }

  protected withConflictClause(insert: string, upsert: Upsert): string {
    const alias = this.escape(this.alias);
    const condition = this.createUpsertConditionExpression(alias);
    const into = `INTO ${this.getTableName(this.getMainTableName())}`;
    const needsAlias = condition || upsert.indexPredicate;
    const aliased = needsAlias ? insert.replace(into, () => `${into} AS ${alias}`) : insert;
    return `${aliased} ${postgresConflictClause(upsert, this.entity, condition)}`;
  }

  /** TypeORM omits a serial column, unless `into()` lists it. */
  protected discardsId({ generatedIdentity }: ColumnMetadata): boolean {
    return generatedIdentity === undefined && this.expressionMap.insertColumns.length === 0;
  }

  protected override get hasReturning(): boolean {
    return super.hasReturning || this.expressionMap.insertFromSelect !== undefined;
  }

  protected override get conflictTarget(): readonly string[] | undefined {
    const { upsert } = this;
    const writesEveryRow =
      upsert?.overwrite?.length &&
      !upsert.indexPredicate &&
      !upsert.skipUpdateIfNoValuesChanged &&
      !this.expressionMap.onUpdate.overwriteCondition;
    return writesEveryRow ? conflictColumns(upsert, this.entity) : super.conflictTarget;
  }

  protected override reloadedKeyColumns(): readonly ColumnMetadata[] {
    return [];
  }

  protected override async send(runner: QueryRunner, insert: BuiltQuery): Promise<QueryResult> {
    if (!this.upsertsKeyTwice()) return super.send(runner, insert);
    const reason =
      'An upsert cannot affect a row a second time; remove the rows with duplicate keys';
    const error = new DqliteError('CONSTRAINT', { reason });
    const driverError = withDriverFields(error, 'postgres', { kind: 'upsertedTwice' });
    throw toQueryFailedError(runner, ...insert, driverError);
  }

  protected override complete({ write, rows }: Inserted): QueryResult {
    if (this.hasConflictClause) {
      // As on PostgreSQL, the returned rows go to the first entities, even if one of those was skipped.
      return super.complete({ write, rows: rows.length === 0 ? write.records : rows });
    }
    // Generated keys alone are not read back, but `raw` has them in the driver's form.
    const withKeys = this.dqliteRows.map((row, at) => {
      const stored = { ...rows[at] };
      for (const [column, value] of row) {
        const { databaseName: name, generationStrategy: strategy } = column;
        if (strategy === 'uuid' && value.kind === 'constant')
          stored[name] ??= this.constantOf(value);
        if (strategy === 'increment' && isBigint(column)) stored[name] &&= String(stored[name]);
      }
      return stored;
    });
    return super.complete({ write, rows: withKeys });
  }

  protected toDriverResult({ records }: QueryResult, raw: unknown): unknown {
    return this.hasReturning && Array.isArray(raw) ? raw : records.filter(Boolean);
  }

  private upsertsKeyTwice(): boolean {
    const { upsert, entity } = this;
    // Skip a partial index, because rows outside it may share a key.
    if (!upsert?.overwrite?.length || upsert.indexPredicate) return false;
    const target = conflictColumns(upsert, entity).map((it) =>
      entity?.findColumnWithDatabaseName(it),
    );
    const keys = this.dqliteRows
      .map((row) => target.map((column) => this.comparable(column, column && row.get(column))))
      .filter((key) => key.length > 0 && !key.includes(undefined))
      .map((key) => JSON.stringify(key));
    return new Set(keys).size < keys.length;
  }

  /** @returns undefined for a value that is not certain to conflict with itself */
  private comparable(column?: ColumnMetadata, value?: InsertedValue): string | undefined {
    const constant = value?.kind === 'constant' ? this.constantOf(value) : undefined;
    if (constant === undefined || constant instanceof InvalidValue) return undefined;
    const text = typeof constant === 'object' ? JSON.stringify(constant) : String(constant);
    return column?.type === 'citext' ? text.toLowerCase() : text;
  }

  private constantOf({ sql }: InsertedValue): unknown {
    return sql.startsWith(':')
      ? this.expressionMap.parameters[sql.slice(1)]
      : sql.replaceAll("'", '');
  }
}

export class MysqlInsertBuilder<E extends ObjectLiteral> extends PortedInsertBuilder<E> {
  /** The rows that were read back, without those that were ignored. */
  private dqliteStored: ObjectLiteral[] | undefined;

  protected withConflictClause(insert: string, upsert: Upsert): string {
    return `${insert} ${mysqlConflictClause(upsert, this.entity)}`;
  }

  protected discardsId(_: ColumnMetadata, value: unknown): boolean {
    return value === 0 || value === '0' || value === 0n;
  }

  protected override complete(inserted: Inserted): QueryResult {
    const { write, rows } = inserted;
    const { locallyGenerated } = this.expressionMap;
    this.dqliteStored = rows.length === 0 ? write.records : rows.filter((row) => row !== undefined);
    const result = super.complete(inserted);
    // If some rows were ignored, the others cannot be matched to their entities, which still need their UUIDs.
    if (!this.mayUpdate) this.expressionMap.locallyGenerated = locallyGenerated;
    return result;
  }

  protected toDriverResult(
    { affected = this.dqliteRows.length }: QueryResult,
    raw: unknown,
  ): unknown {
    // Only MariaDB has RETURNING.
    if (this.hasReturning && Array.isArray(raw)) return raw;
    // Omit the count if a row may have been updated, because MySQL counts such a row twice.
    const affectedRows = this.mayUpdate ? undefined : affected;
    return resultSetHeader({ affectedRows, insertId: this.insertId(affected, raw) });
  }

  private get mayUpdate(): boolean {
    return Boolean(this.upsert?.overwrite?.length);
  }

  /** The first id that was generated, or else the last one that was written. Undefined if that is unknown. */
  private insertId(affected: number, lastRowid: unknown): unknown {
    const { entity, dqliteRows: rows, dqliteStored: stored = [], mayUpdate } = this;
    const id = entity?.primaryColumns.find((it) => it.generationStrategy === 'increment');
    if (affected === 0 || (entity && id === undefined)) return 0;
    if (mayUpdate && affected > 1) return undefined;
    const generated = rows.map((row) => ((id && row.get(id)?.kind) ?? 'null') === 'null');
    const isMixed = generated.includes(true) && generated.includes(false);
    const isComplete = !this.hasConflictClause || affected === rows.length;
    if (id && stored.length > 0 && (isComplete || !isMixed)) {
      const value: unknown = stored.at(generated.indexOf(true))?.[id.databaseName];
      return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
    }
    if (mayUpdate || isMixed || !isComplete || typeof lastRowid !== 'number') return undefined;
    return generated.includes(false) ? lastRowid : lastRowid - affected + 1;
  }
}

/**
 * The result of an INSERT on MySQL. Reading a field that SQLite cannot provide throws, because an application would
 * take a wrong branch on undefined. Such a field is not enumerable, so that the result can be logged and serialized.
 */
function resultSetHeader(fields: { insertId: unknown; affectedRows: unknown }): object {
  const header = { ...fields };
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) continue;
    Object.defineProperty(header, name, {
      enumerable: false,
      get(): never {
        throw new DqliteError('MISUSE', {
          what: `raw.${name} is unknown after this write`,
          reason:
            "SQLite does not report which rows are new; use the result's identifiers, or read the rows first in the same transaction",
        });
      },
    });
  }
  return header;
}
