/** The part of the query runner that rebuilds tables. `table-rebuild.ts` decides what a rebuild keeps. */
import type { Table, TableForeignKey } from 'typeorm';
import { foldName, quoteAlways } from '../../sql/sql-names.js';
import type { BuiltQuery } from '../writes/read-back.js';
import { SchemaQueryRunner } from './schema-query-runner.js';
import {
  columnRenames,
  isDropped,
  NOT_WRITABLE,
  rebuildRefusal,
  type StoredObject,
  TableRebuild,
} from './table-rebuild.js';

export abstract class RebuildingQueryRunner extends SchemaQueryRunner {
  /** How many of TypeORM's own schema changes are running. They keep its cached tables current. */
  private ownChanges = 0;
  /** These stay in the cache, because the caller may hold them, and TypeORM updates only the cached ones. */
  private outdated = new Set<Table>();

  /** Runs `work` so that a failure undoes its writes, inside or outside a transaction. */
  abstract atomically<T>(work: () => Promise<T>): Promise<T>;

  /** Call it for each schema statement. TypeORM would otherwise rebuild a table as it was before that statement. */
  protected schemaChanged(): void {
    if (this.ownChanges === 0) this.outdated = new Set(this.loadedTables);
  }

  protected override async getCachedTable(name: string): Promise<Table> {
    const table = await super.getCachedTable(name);
    if (!this.outdated.delete(table)) return table;
    const [current] = await this.loadTables([name]);
    if (current !== undefined) return Object.assign(table, current);
    this.loadedTables = this.loadedTables.filter((it) => it !== table);
    return super.getCachedTable(name);
  }

  protected override executeQueries(
    ...queries: Parameters<SchemaQueryRunner['executeQueries']>
  ): Promise<void> {
    return this.asOwnChange(() => super.executeQueries(...queries));
  }

  /** `synchronize()` passes a copy of the table that has only the keys to drop. The others must stay. */
  override async dropForeignKeys(
    table: Table | string,
    keys: TableForeignKey[],
    ifExists?: boolean,
  ): Promise<void> {
    if (typeof table === 'string' || this.sqlMemoryMode)
      return super.dropForeignKeys(table, keys, ifExists);
    const complete = table.clone();
    const given = new Set(table.foreignKeys.map(identityOf));
    const [stored] = await this.loadTables([table.name]);
    for (const key of stored?.foreignKeys ?? [])
      if (!given.has(identityOf(key))) complete.addForeignKey(key);
    return super.dropForeignKeys(complete, keys, ifExists);
  }

  /** @throws DqliteError `STATEMENT_REFUSED` if the rebuild would lose rows or a part of the schema */
  protected override async recreateTable(
    after: Table,
    before: Table,
    migrateData?: boolean,
  ): Promise<void> {
    const recreate = (): Promise<void> => super.recreateTable(after, before, migrateData);
    // In this mode, the stored schema does not reflect the earlier statements.
    if (this.sqlMemoryMode) return recreate();
    const rebuild = async (): Promise<void> => {
      await this.requireNoCascade(before.name);
      const corrections = await this.prepareRebuild(before, after);
      await this.runRebuild(corrections.correct(await this.statementsOf(recreate)));
    };
    const fields = Object.entries(before);
    await this.asOwnChange(() => this.atomically(rebuild)).catch((error: unknown) => {
      // TypeORM has already cached the new table.
      Object.assign(before, Object.fromEntries(fields));
      this.outdated = new Set(this.loadedTables);
      throw error;
    });
  }

  private async asOwnChange(change: () => Promise<void>): Promise<void> {
    this.ownChanges += 1;
    await change().finally(() => (this.ownChanges -= 1));
  }

  /** Lets SQLite rename the columns first, because only SQLite can tell which names in a definition refer to them. */
  private async prepareRebuild(before: Table, after: Table): Promise<TableRebuild> {
    const read = (): Promise<StoredObject[]> =>
      this.query(
        'SELECT type, name, sql FROM sqlite_master WHERE tbl_name = ? COLLATE NOCASE AND sql NOTNULL',
        [before.name],
      );
    const rename = (from: string, to: string): Promise<unknown> =>
      this.query(
        `ALTER TABLE ${quoteAlways(before.name)} RENAME COLUMN ${quoteAlways(from)} TO ${quoteAlways(to)}`,
      );
    const renames = columnRenames(before, after);
    const stored = await read();
    // A column may take the name of another one, so each has a temporary name first.
    for (const [at, [from]] of renames.entries()) await rename(from, `microcluster_renamed_${at}`);
    for (const [at, [, to]] of renames.entries()) await rename(`microcluster_renamed_${at}`, to);
    const renamed = renames.length === 0 ? stored : await read();
    // The foreign keys of other tables must keep the name, in case the column is added again.
    for (const [from, to] of renames) if (isDropped(to)) await rename(to, from);
    renameReferences([...this.loadedTables, after], before.name, renames);
    const modelSql = {
      table: this.createTableSql(before.clone(), true).query,
      indexes: before.indices.map((index) => this.createIndexSql(before, index).query),
    };
    return new TableRebuild({ stored, renamed, before, after, modelSql });
  }

  /** The statements that `change` would run. */
  private async statementsOf(change: () => Promise<void>): Promise<BuiltQuery[]> {
    const { length } = this.sqlInMemory.upQueries;
    this.sqlMemoryMode = true;
    await change().finally(() => (this.sqlMemoryMode = false));
    return this.sqlInMemory.upQueries.slice(length).map((it) => [it.query, it.parameters ?? []]);
  }

  private async runRebuild(queries: readonly BuiltQuery[]): Promise<void> {
    try {
      for (const query of queries) await this.query(...query);
    } catch (error) {
      // A rollback does not restore this setting. If the connection is lost, so is the setting.
      if (queries.some(([sql]) => sql === NOT_WRITABLE))
        await this.query(NOT_WRITABLE).catch(() => undefined);
      throw error;
    }
  }

  /** While foreign keys are enforced, dropping the old table deletes its rows, with the actions of those keys. */
  private async requireNoCascade(table: string): Promise<void> {
    const [child]: { name: string }[] = await this.query(
      `SELECT t.name FROM pragma_foreign_keys setting, sqlite_master t, pragma_foreign_key_list(t.name) k
       WHERE setting.foreign_keys AND t.type = 'table' AND k."table" = ? COLLATE NOCASE
         AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT') AND EXISTS (SELECT 1 FROM ${quoteAlways(table)})`,
      [table],
    );
    if (child === undefined) return;
    throw rebuildRefusal(
      table,
      `a foreign key would delete or change the rows of ${child.name}. Rebuild it in a migration, or call beforeMigration() before the transaction begins`,
    );
  }
}

function identityOf({ columnNames, referencedTableName }: TableForeignKey): string {
  return foldName([...columnNames, referencedTableName].join());
}

/** SQLite renames a column in the foreign keys that refer to it. A rebuild from TypeORM's models must not undo that. */
function renameReferences(tables: Table[], parent: string, renames: [string, string][]): void {
  const names = new Map(
    renames.flatMap(([from, to]) => (isDropped(to) ? [] : [[foldName(from), to]])),
  );
  for (const key of tables.flatMap(({ foreignKeys }) => foreignKeys)) {
    if (foldName(key.referencedTableName) !== foldName(parent)) continue;
    key.referencedColumnNames = key.referencedColumnNames.map(
      (it) => names.get(foldName(it)) ?? it,
    );
  }
}
