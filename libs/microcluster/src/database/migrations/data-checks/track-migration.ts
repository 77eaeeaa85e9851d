/**
 * Finds out what a migration does to each table, column, index and trigger. It follows the statements, because the
 * resulting schema cannot tell a rename from a drop, or a rebuild from an emptied table.
 */
import { classifyAll, parseCreateTable, textOf } from '@microcluster/dqlite/internal';
import type { QueryRunner } from 'typeorm';
import { parseObjects } from '../expand-check/schema-snapshot.js';
import type { SchemaObject } from '../../copy/contents.js';
import { isVirtualTable, shadowTablesOf } from '../../copy/virtual-tables.js';
import { foldName } from '../../sql/sql-literals.js';
import { copiedColumns, type TrackedColumn, type TrackedTable } from './copied-columns.js';
import { itemKey, tableOf, type MigrationEffect, type SchemaItem } from './schema-item.js';

/** A migration may hold rows in a temporary table while it recreates their own. */
const OBJECTS = `SELECT type, name, tbl_name AS "table", sql
  FROM (SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master)
  WHERE name NOT GLOB 'sqlite_*'`;

/** @param migration runs its statements through `runner` */
export async function trackMigration(
  runner: QueryRunner,
  migration: () => Promise<void>,
): Promise<MigrationEffect> {
  const { query } = runner;
  const tracker = new Tracker(() => query.call(runner, OBJECTS));
  await tracker.start();
  // TypeORM's own methods call `query` on the runner too.
  runner.query = async (...args: [sql: string]) => {
    const result = await query.apply(runner, args);
    await tracker.follow(args[0]);
    return result;
  };
  try {
    await migration();
  } finally {
    runner.query = query;
  }
  return tracker.effect();
}

class Tracker {
  /** A table or column keeps its object through a rename. */
  private tables: TrackedTable[] = [];
  private dependents: SchemaItem[] = [];
  private readonly original = new Map<TrackedTable | TrackedColumn, SchemaItem>();
  private originalDependents: SchemaItem[] = [];
  /** The names of the tables and views. */
  private parents = new Set<string>();
  private readonly droppedWithTable = new Set<string>();

  constructor(private readonly read: () => Promise<unknown>) {}

  async start(): Promise<void> {
    await this.refresh('');
    for (const [part, item] of this.items()) this.original.set(part, item);
    this.originalDependents = this.dependents;
  }

  async follow(script: string): Promise<void> {
    for (const { kind, verb, sql } of classifyAll(script)) {
      if (kind === 'ddl') await this.refresh(verb);
      for (const { target, source, isExact } of copiedColumns(sql, this.tables)) {
        for (const [origin, wasExact] of [[source, true] as const, ...source.sources]) {
          target.sources.set(origin, isExact && wasExact);
        }
      }
    }
  }

  effect(): MigrationEffect {
    const current = this.items();
    const successors = new Map<string, SchemaItem>();
    for (const [part, item] of this.original) {
      const successor = 'columns' in part ? this.nextTable(part) : this.nextColumn(part);
      const found = successor && current.get(successor);
      if (found !== undefined) successors.set(itemKey(item), found);
    }
    const existed = new Set(this.originalDependents.map(itemKey));
    for (const item of this.dependents) {
      if (existed.has(itemKey(item))) successors.set(itemKey(item), item);
    }
    const continued = new Set(successors.values());
    return {
      before: [...this.original.values(), ...this.originalDependents],
      successors,
      added: [...current.values(), ...this.dependents].filter((item) => !continued.has(item)),
      droppedWithTable: new Set(
        this.originalDependents
          .filter(
            (item) =>
              this.parents.has(foldName(item.table)) || successors.has(itemKey(tableOf(item))),
          )
          .map(itemKey)
          .filter((key) => this.droppedWithTable.has(key)),
      ),
    };
  }

  private nextTable(table: TrackedTable): TrackedTable | undefined {
    const isFilled = ({ columns }: TrackedTable): boolean =>
      table.columns.length === 0 ||
      columns.some(({ sources }) => [...sources.keys()].some((it) => it.table === table));
    return (
      this.tables.find((it) => this.replaces(it, table) && isFilled(it)) ??
      this.tables.find((it) => it === table)
    );
  }

  /** A copy under another name is a rename only if it is unchanged. */
  private nextColumn(column: TrackedColumn): TrackedColumn | undefined {
    const columns = this.nextTable(column.table)?.columns ?? [];
    return (
      columns.find((it) => it === column) ??
      columns.find((it) => this.replaces(it, column) && it.sources.has(column)) ??
      columns.find((it) => !this.original.has(it) && it.sources.get(column) === true)
    );
  }

  /** Whether `part` is new, and has the first or the last name of `old`. */
  private replaces<T extends TrackedTable | TrackedColumn>(part: T, old: T): boolean {
    if (this.original.has(part)) return false;
    return [old.name, this.original.get(old)?.name ?? '']
      .map(foldName)
      .includes(foldName(part.name));
  }

  private items(): Map<TrackedTable | TrackedColumn, SchemaItem> {
    const items = new Map<TrackedTable | TrackedColumn, SchemaItem>();
    for (const table of this.tables) {
      items.set(table, { type: 'table', table: table.name, name: table.name });
      for (const column of table.columns) {
        const { name, sqlType } = column;
        items.set(column, { type: 'column', table: table.name, name, sqlType });
      }
    }
    return items;
  }

  /** @param verb that of the statement that has changed the schema */
  private async refresh(verb: string): Promise<void> {
    const all = parseObjects(await this.read());
    const shadows = new Set(all.flatMap((it) => shadowTablesOf(it, all)));
    const tables = all.filter((it) => it.type === 'table' && !shadows.has(it));
    this.parents = new Set(
      all
        .filter(({ type }) => type === 'table' || type === 'view')
        .map(({ name }) => foldName(name)),
    );
    for (const item of verb === 'DROP' ? this.dependents : []) {
      if (!this.parents.has(foldName(item.table))) this.droppedWithTable.add(itemKey(item));
    }
    this.tables = paired(this.tables, tables, verb).map(([known, object]) =>
      updateTable(known ?? { name: '', sql: '', columns: [] }, object, verb),
    );
    this.dependents = all.flatMap(({ type, table, name }) =>
      type === 'index' || type === 'trigger' ? { type, table, name } : [],
    );
  }
}

/** Leaves out computed columns, which hold no data. */
function updateTable(table: TrackedTable, object: SchemaObject, verb: string): TrackedTable {
  if (table.sql === object.sql) return table;
  const { columns, constraints } = parseCreateTable(isVirtualTable(object) ? '' : object.sql);
  const stored = columns.filter(
    ({ name }) => !constraints.some(({ kind, owner }) => kind === 'expression' && owner === name),
  );
  return Object.assign(table, {
    name: object.name,
    sql: object.sql,
    columns: paired(table.columns, stored, verb).map(([known, { name, type }]) =>
      Object.assign(known ?? { table, sources: new Map() }, { name, sqlType: textOf(type) }),
    ),
  });
}

/** Pairs each of `current` with its earlier self. An ALTER that replaces a name is a rename. */
function paired<Known extends { readonly name: string }, Current extends { readonly name: string }>(
  known: readonly Known[],
  current: readonly Current[],
  verb: string,
): [Known | undefined, Current][] {
  const byName = new Map(known.map((it) => [foldName(it.name), it]));
  const names = new Set(current.map(({ name }) => foldName(name)));
  const renamed =
    verb === 'ALTER' ? known.find(({ name }) => !names.has(foldName(name))) : undefined;
  return current.map((it) => [byName.get(foldName(it.name)) ?? renamed, it]);
}
