/** The part of the query runner that reads and writes table definitions. */
import type { QueryRunner, ReplicationMode, Table, TableColumn, TableForeignKey } from 'typeorm';
import type { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import { AbstractSqliteQueryRunner } from 'typeorm/driver/sqlite-abstract/AbstractSqliteQueryRunner.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { parseCreateTable, type ParsedConstraint } from '../../sql/create-table.js';
import { foldName } from '../../sql/sql-names.js';
import { flatten, keyword, nameOf, textOf } from '../../sql/sql-tree.js';
import type { SqlEngine, SqlRow } from '../../engine/engine.js';
import { DqliteError } from '../../errors/index.js';
import { ENUM_TYPE, sqliteCollation } from '../values/mapped-types.js';
import type { ValueRules } from '../values/value-rules.js';

/** The parts of `PooledDriver` that its query runners use. */
export interface EngineDriver extends AbstractSqliteDriver {
  readonly engine: SqlEngine;
  readonly rules: ValueRules;
  describeColumn(column: TableColumn, metadata: ColumnMetadata | undefined): void;
}

/** Calls {@link SchemaQueryRunner.disableLocalReads}, unless the application has substituted its own runner. */
export function disableLocalReads(runner: QueryRunner | undefined): void {
  if (runner instanceof SchemaQueryRunner) runner.disableLocalReads();
}

export abstract class SchemaQueryRunner extends AbstractSqliteQueryRunner {
  declare driver: EngineDriver;
  protected allowsLocalReads = true;

  constructor(driver: EngineDriver, mode: ReplicationMode) {
    super();
    this.driver = driver;
    this.dataSource = driver.dataSource;
    this.mode = mode;
  }

  /**
   * Makes this runner use the default level instead of `local` from now on, because its reads decide what is written. A read
   * transaction that has begun keeps its snapshot.
   */
  disableLocalReads(): void {
    this.allowsLocalReads = false;
  }

  /** TypeORM calls this before it reads the executed migrations or the views. */
  override hasTable(table: Table | string): Promise<boolean> {
    this.disableLocalReads();
    return super.hasTable(table);
  }

  override hasColumn(table: Table | string, column: string): Promise<boolean> {
    this.disableLocalReads();
    return super.hasColumn(table, column);
  }

  /** Adds the details of the stored definitions that TypeORM does not read, so that a table rebuild keeps them. */
  protected override async loadTables(tableNames?: string[]): Promise<Table[]> {
    this.disableLocalReads();
    // Escape the names, because TypeORM does not when it quotes them.
    const tables = await super.loadTables(tableNames?.map((name) => name.replaceAll("'", "''")));
    if (tables.length === 0) return tables;
    const stored: SqlRow[] = await this.query(
      "SELECT name, sql FROM sqlite_master WHERE type = 'table'",
    );
    for (const { name, columns, foreignKeys, checks } of tables) {
      const entity = this.dataSource.entityMetadatas.find(({ tableName }) => tableName === name);
      const { constraints } = parseCreateTable(
        String(stored.find((it) => it['name'] === name)?.['sql']),
      );
      for (const column of columns) {
        const own = constraints.filter(
          ({ owner }) => owner !== undefined && foldName(owner) === foldName(column.name),
        );
        for (const constraint of own) completeColumn(column, constraint);
        // ADD COLUMN puts a foreign key into the column's definition, where TypeORM does not find its name.
        const keyName = own.find(({ kind }) => kind === 'foreign key')?.name;
        const key = foreignKeys.find(({ columnNames }) => columnNames.join() === column.name);
        if (key !== undefined && keyName !== undefined) key.name ??= keyName;
        this.driver.describeColumn(column, entity?.findColumnWithDatabaseName(column.name));
      }
      for (const key of foreignKeys) await this.completeForeignKey(key, constraints);
      for (const check of checks) {
        // TypeORM ends an expression at the first parenthesis before a comma.
        const parsed = constraints.find((it) => it.name === check.name);
        if (parsed?.kind === 'check') check.expression = `(${textOf(parsed.value)})`;
      }
    }
    return tables;
  }

  private async completeForeignKey(
    key: TableForeignKey,
    constraints: readonly ParsedConstraint[],
  ): Promise<void> {
    const columns = foldName(key.columnNames.join());
    const isDeferred = constraints.some(
      (it) => it.kind === 'foreign key' && it.isDeferred && foldName(it.columns.join()) === columns,
    );
    if (isDeferred) key.deferrable = 'INITIALLY DEFERRED';
    // A key that does not name the parent's columns refers to its primary key.
    if (key.referencedColumnNames.every(Boolean)) return;
    const parent: { name: string }[] = await this.query(
      'SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk',
      [key.referencedTableName],
    );
    key.referencedColumnNames = parent.map(({ name }) => name);
  }

  /** @throws DqliteError `MISUSE` for an auto-increment column that is not the primary key */
  protected override buildCreateColumnSql(column: TableColumn, skipPrimary?: boolean): string {
    if (column.isGenerated && column.generationStrategy === 'increment' && !column.isPrimary) {
      throw new DqliteError('MISUSE', {
        what: `The column ${column.name}`,
        reason:
          'SQLite increments only the primary key; make the column the primary key, or set its value in the application',
      });
    }
    const declared = Object.assign(column.clone(), { collation: sqliteCollation(column) });
    // Escape the enum members, because TypeORM does not when it quotes them.
    if (column.type === ENUM_TYPE && column.enum !== undefined) {
      declared.enum = column.enum.map((member) => member.replaceAll("'", "''"));
    }
    return super.buildCreateColumnSql(declared, skipPrimary);
  }
}

function completeColumn(column: TableColumn, constraint: ParsedConstraint): void {
  // TypeORM finds AUTOINCREMENT only after a name in double quotes.
  if (constraint.kind === 'primary key' && constraint.isAutoincrement) {
    column.isGenerated = true;
    column.generationStrategy = 'increment';
  } else if (constraint.kind === 'expression') {
    // TypeORM knows only the expressions that it has recorded itself.
    column.asExpression ||= textOf(constraint.value);
  } else if (constraint.kind === 'collation') {
    column.collation = keyword(constraint.value[0]) || nameOf(constraint.value[0]);
  } else if (constraint.kind === 'check' && column.type === ENUM_TYPE) {
    const members = flatten(constraint.value).filter(({ kind }) => kind === 'string');
    if (members.length > 0) column.enum = members.map(nameOf);
  }
}
