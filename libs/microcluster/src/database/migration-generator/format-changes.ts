/** Finds the columns whose values the entities read in another format than the one that they were written in. */
import { impliedFormat, storageFormat } from '@microcluster/dqlite/internal';
import type { EntityMetadata } from 'typeorm';
import type { MigrationDeclarations } from '../../settings/migration-declarations.js';
import { affinity } from '../compatibility/expressions.js';
import { ruleOf, scaleOf } from '../migration-checks/format-rules.js';
import type { FormatChange } from '../migration-checks/verify-values.js';
import { label } from './describe-changes.js';
import type { SchemaHistory } from './schema-history.js';
import { clauseOf, isSameName, named, type SchemaModel } from './schema-model.js';

export interface Formats {
  /** The changes that can alter a value. */
  readonly changes: readonly FormatChange[];
  /** What the next migration must state, because neither an earlier one nor the SQL type does. */
  readonly unstated: MigrationDeclarations['columnFormats'];
  /** The columns that are assumed to hold JSON or a list already. */
  readonly assumed: readonly string[];
}

/** @param isPorted whether the application has `portedFrom` */
export function compareFormats(
  [stored, target]: readonly [SchemaModel, SchemaModel],
  entities: readonly EntityMetadata[],
  history: SchemaHistory,
  isPorted: boolean,
): Formats {
  const changes: FormatChange[] = [];
  const unstated = new Map<string, Record<string, string>>();
  const assumed: string[] = [];
  for (const table of target.tables) {
    const declared = entities
      .filter(({ tableName, synchronize }) => synchronize && isSameName(tableName, table.name))
      .flatMap(({ columns }) => columns);
    for (const { name, type } of table.columns) {
      const metadata = declared.find(({ databaseName }) => isSameName(databaseName, name));
      if (metadata === undefined || clauseOf(table, name, 'expression')) continue;
      const to = storageFormat(metadata);
      const stated = history.formatOf(table.name, name);
      const old = named(named(stored.tables, table.name)?.columns ?? [], name);
      const isImplied = affinity(type.toLowerCase()) !== 'text' && to === impliedFormat(type);
      const keepsType = old?.type === type;
      if (stated !== undefined && keepsType ? stated !== to : !isImplied) {
        unstated.set(table.name, { ...unstated.get(table.name), [name]: to });
      }
      if (old === undefined) continue;
      // Earlier releases of the generator and most handwritten migrations state no formats.
      const from = stated ?? (keepsType ? to : impliedFormat(old.type));
      if (stated === undefined && keepsType && to.startsWith('simple-')) {
        assumed.push(label(table.name, name));
      }
      const keepsAffinity = affinity(old.type.toLowerCase()) === affinity(type.toLowerCase());
      if (!keepsAffinity || !isCompatible(from, to, isPorted)) {
        changes.push({ table: table.name, column: name, from, to });
      }
    }
  }
  return { changes, unstated: Object.fromEntries(unstated), assumed };
}

/** A clause for each format that a migration states, and in which the previous release cannot read the column. */
export function restatedFormats(
  history: SchemaHistory,
  stated: MigrationDeclarations['columnFormats'],
): string[] {
  return Object.entries(stated).flatMap(([table, columns]) =>
    Object.entries(columns).flatMap(([name, to]) => {
      const from = history.formatOf(table, name) ?? to;
      // The migration may be older than the option `portedFrom`.
      return isCompatible(from, to, false)
        ? []
        : `changes the format of the column ${label(table, name)} from ${from} to ${to}`;
    }),
  );
}

/** Whether every value of `from` has the same meaning in `to`. */
function isCompatible(from: string, to: string, isPorted: boolean): boolean {
  if (from === to) return true;
  if (from.endsWith('[]') || to.endsWith('[]')) return false;
  // Only `portedFrom` converts a UUID.
  if (from === 'text') return to === 'uuid' && !isPorted;
  if (from === 'uuid') return to === 'text';
  if (from === 'integer') return to === 'bigint';
  const scale = scaleOf(from);
  return scale !== undefined && (to === 'number' || (scaleOf(to) ?? 0) > scale);
}

export function describeFormatChange({ table, column, from, to }: FormatChange): string {
  const name = label(table, column);
  if (from === to) return `verify the values of ${name}`;
  return `change the format of ${name} from ${from} to ${to}, and verify its values`;
}

export function describeFormatRisk({ table, column, to }: FormatChange): string {
  return (
    `The migration fails if a value in ${label(table, column)} would change its meaning or become unreadable as ` +
    `${to}. Each value must be ${ruleOf(to).expected}. Convert other values in the migration.`
  );
}

export function describeAssumedFormats({ assumed }: Formats): string[] {
  if (assumed.length === 0) return [];
  return [
    `No migration states the format of ${assumed.join(', ')}, so the generator assumes that it has not changed. ` +
      'If it has, see "Change a type" in the guide "Add a migration".',
  ];
}
