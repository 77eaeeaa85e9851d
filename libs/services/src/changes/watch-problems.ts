/** Finds the tables whose changes would be missed. Startup, `watch()`, the doctor and `migration check` share this. */
import type { Type } from '@nestjs/common';
import type { DataSource, EntityManager, EntityMetadata } from 'typeorm';
import { ServiceError } from '../common/service-error.js';
import { CHANGE_HANDLERS, RECONCILERS, type Entity } from './decorators.js';
import { evictionProblem } from './evictions.js';
import { foldName, quoteName } from './row-keys.js';
import { describeNewWatch } from './suggested-watch.js';
import {
  faultyTriggers,
  readTables,
  triggerName,
  triggerNames,
  watchedColumns,
  type StoredTable,
} from './triggers.js';
import { describeCall } from './watch-table.js';

/** Code that depends on the changes of an entity. */
export interface Use {
  readonly entity: EntityMetadata;
  /** Such as `Firmware.flash()`. */
  readonly user: string;
}

export interface WatchProblem {
  readonly problem: string;
  readonly repair: string;
}

interface Method {
  readonly label: string;
  readonly options: { readonly entities: readonly Entity[] };
}

/** @throws ServiceError `MISUSE` if the data source does not have the entity */
export function useOf(dataSource: DataSource, entity: Entity, user: string): Use {
  if (dataSource.hasMetadata(entity)) return { entity: dataSource.getMetadata(entity), user };
  const name = typeof entity === 'string' ? entity : (Object(entity).options ?? entity).name;
  throw new ServiceError(
    'MISUSE',
    `${user} uses ${name}, which is not one of the application's entities. Add it to the option entities`,
  );
}

export function usesOf(dataSource: DataSource, { label, options }: Method): Use[] {
  return options.entities.map((entity) => useOf(dataSource, entity, `${label}()`));
}

/** @param tables from `readTables()`. @returns one problem for each table that has any, by folded name */
export function findProblems(
  tables: ReadonlyMap<string, StoredTable>,
  uses: readonly Use[],
): Map<string, WatchProblem> {
  const bySource = new Map(uses.map((use) => [foldName(use.entity.tableName), use]));
  return new Map(
    [...new Set([...bySource.keys(), ...tables.keys()])].flatMap((source) => {
      const problem = problemOf(tables.get(source), bySource.get(source));
      return problem === undefined ? [] : [[source, problem]];
    }),
  );
}

export function describeProblem({ problem, repair }: WatchProblem): string {
  return `${problem}. ${repair}`;
}

/** The feature's check for `migration check`. */
export async function checkSchema(
  manager: EntityManager,
  classes: readonly Type[],
): Promise<Map<string, string>> {
  const methods = [...RECONCILERS.declaredBy(classes), ...CHANGE_HANDLERS.declaredBy(classes)];
  const uses = methods.flatMap((method) => usesOf(manager.dataSource, method));
  const tables = await readTables(
    manager.query.bind(manager),
    uses.map(({ entity }) => entity.tableName),
  );
  const problems = new Map<string, string>();
  for (const [name, table] of tables) {
    const problem = await evictionProblem(manager.query.bind(manager), table);
    if (problem !== undefined) problems.set(name, problem);
  }
  for (const [name, it] of findProblems(tables, uses)) problems.set(name, describeProblem(it));
  return problems;
}

function problemOf(table: StoredTable | undefined, use: Use | undefined): WatchProblem | undefined {
  const name = table?.name ?? use?.entity.tableName ?? '';
  if (use?.entity.tableType === 'view') {
    return {
      problem: `${use.user} needs the changes of ${quoteName(name)}, which is a view`,
      repair: 'Use the entities of its tables instead',
    };
  }
  if (use !== undefined && Object.keys(table?.triggers ?? {}).length === 0) {
    return {
      problem: `${use.user} needs the changes of the table ${quoteName(name)}, which is not watched`,
      repair: describeNewWatch(use.entity.dataSource, name, table),
    };
  }
  return table && (triggerProblem(table) ?? (use && keyProblem(table, use.entity)));
}

function triggerProblem(table: StoredTable): WatchProblem | undefined {
  const faulty = faultyTriggers(table);
  if (faulty.length === 0) return undefined;
  const update = triggerName(table.name, 'update');
  const call = describeCall(table.name, watchedColumns(table));
  const subject = `The watched table ${quoteName(table.name)}`;
  const stored = Object.keys(table.triggers);
  const missing = faulty.filter((name) => !stored.includes(name));
  // The previous release may depend on a trigger, so `expand()` can only add one, or add columns to it.
  const isReplaced = (name: string): boolean =>
    !triggerNames(table.name).includes(name) || (name !== update && faulty.includes(name));
  const line = stored.some(isReplaced) ? call : `expand(${call})`;
  if (missing.length === 0 || stored.some(isReplaced)) {
    return {
      problem: `${subject} has triggers for another name, key or set of columns, so changes can be missed`,
      repair: `Append this line to the migrations: ${line},`,
    };
  }
  return {
    problem: `${subject} lacks the trigger ${missing.map(quoteName).join(' and ')}, so changes are missed`,
    repair: missing.includes(update)
      ? `Before you drop a watched column, append contract(${call.slice(0, -1)}, { columns })) with the other columns. Otherwise append expand(${call}) with its earlier options`
      : `Append this line to the migrations: ${line},`,
  };
}

function keyProblem(table: StoredTable, entity: EntityMetadata): WatchProblem | undefined {
  const { name, key } = table;
  const declared = entity.primaryColumns.map(({ databaseName }) => databaseName);
  const [stored, wanted] = [key, declared].map((it) => it.map(foldName).toSorted().join());
  if (stored === wanted) return undefined;
  return {
    problem: `The watched table ${quoteName(name)} has the primary key (${key.join(', ')}), but ${entity.name} has (${declared.join(', ')})`,
    repair: `Give both the same primary key. After a migration that changes the table's, append ${describeCall(name, watchedColumns(table))},`,
  };
}
