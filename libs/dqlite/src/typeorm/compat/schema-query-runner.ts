/** The part of the query runner that reads and writes table definitions. */
import type { QueryRunner, ReplicationMode, Table, TableColumn } from 'typeorm';
import type { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import { AbstractSqliteQueryRunner } from 'typeorm/driver/sqlite-abstract/AbstractSqliteQueryRunner.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { isWord, type Token } from '../../client/sql/sql-tokens.js';
import type { SqlEngine, SqlRow } from '../../engine/engine.js';
import { DqliteError } from '../../errors/index.js';
import { ENUM_TYPE, sqliteCollation } from '../dialects/types.js';
import {
  checkedStrings,
  declaredCollation,
  foreignKeyName,
  tableDefinitions,
} from '../table-definition.js';

/** The parts of `PooledDriver` that its query runners use. */
export interface EngineDriver extends AbstractSqliteDriver {
  readonly engine: SqlEngine;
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
   * Makes this runner treat the level `local` as `leader` from now on, because its reads decide what is written. A read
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
    const tables = await super.loadTables(tableNames);
    if (tables.length === 0) return tables;
    const stored: SqlRow[] = await this.query(
      "SELECT name, sql FROM sqlite_master WHERE type = 'table'",
    );
    for (const { name, columns, foreignKeys } of tables) {
      const entity = this.dataSource.entityMetadatas.find(({ tableName }) => tableName === name);
      const definitions = tableDefinitions(
        String(stored.find((it) => it['name'] === name)?.['sql']),
      );
      for (const column of columns) {
        const lowerName = column.name.toLowerCase();
        const definition = definitions.find(([first]) => first?.text.toLowerCase() === lowerName);
        if (definition !== undefined) completeColumn(column, definition);
        const keyName = foreignKeyName(definition ?? []);
        const key = foreignKeys.find(({ columnNames }) => columnNames.join() === column.name);
        if (key !== undefined && keyName !== undefined) key.name ??= keyName;
        this.driver.describeColumn(column, entity?.findColumnWithDatabaseName(column.name));
      }
    }
    return tables;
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
    // TypeORM does not escape the enum members when it quotes them.
    if (column.type === ENUM_TYPE && column.enum !== undefined) {
      declared.enum = column.enum.map((member) => member.replaceAll("'", "''"));
    }
    return super.buildCreateColumnSql(declared, skipPrimary);
  }
}

function completeColumn(column: TableColumn, definition: readonly Token[]): void {
  // TypeORM finds AUTOINCREMENT only after a name in double quotes.
  if (definition.some((token) => isWord(token, 'AUTOINCREMENT'))) {
    column.isGenerated = true;
    column.generationStrategy = 'increment';
  }
  const collation = declaredCollation(definition);
  if (collation !== undefined) column.collation = collation;
  const members = column.type === ENUM_TYPE ? checkedStrings(definition) : undefined;
  if (members !== undefined) column.enum = members;
}
