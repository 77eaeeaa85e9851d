/** Finds the columns whose values the entities read in another format than the one that they were written in. */
import { impliedFormat, storageFormat } from '@microcluster/dqlite/internal';
import type { EntityMetadata } from 'typeorm';
import type { MigrationDeclarations } from '../../settings/migration-declarations.js';
import { affinity } from '../../database/migrations/expand-check/expressions.js';
import {
  conversionRule,
  scaleOf,
  splitFormat,
  withMembers,
} from '../../database/migrations/data-checks/format-rules.js';
import type { FormatChange } from '../../database/migrations/data-checks/verify-values.js';
import { label } from './describe-changes.js';
import { statedFormats, type SchemaHistory } from './schema-history.js';
import { clauseOf, isSameName, named, type SchemaModel } from './schema-model.js';

const LISTED_COLUMNS = 3;

export interface Formats {
  /** The changes that can alter a value. */
  readonly changes: readonly FormatChange[];
  /** Describes the enum arrays that only gain members. A migration must state those, to reveal a later removal. */
  readonly extensions: readonly string[];
  /** What the next migration must state, because neither an earlier one nor the SQL type does. */
  readonly unstated: MigrationDeclarations['columnFormats'];
  /** The existing columns whose SQL type admits several formats, and whose format no migration states. */
  readonly assumed: readonly { readonly name: string; readonly isDoubtful: boolean }[];
}

/** @param isPorted whether the application has `portedFrom` */
export function compareFormats(
  [stored, target]: readonly [SchemaModel, SchemaModel],
  entities: readonly EntityMetadata[],
  history: SchemaHistory,
  isPorted: boolean,
): Formats {
  const changes: FormatChange[] = [];
  const extensions: string[] = [];
  const unstated = new Map<string, Record<string, string>>();
  const assumed: Formats['assumed'][number][] = [];
  for (const table of target.tables) {
    const declared = entities
      .filter(({ tableName, synchronize }) => synchronize && isSameName(tableName, table.name))
      .flatMap(({ columns }) => columns);
    for (const { name, type } of table.columns) {
      const metadata = declared.find(({ databaseName }) => isSameName(databaseName, name));
      if (metadata === undefined || clauseOf(table, name, 'expression')) continue;
      const to = formatOf(metadata);
      const stated = history.formatOf(table.name, name);
      const old = named(named(stored.tables, table.name)?.columns ?? [], name);
      const keepsType = old?.type === type;
      // Earlier releases of the generator and most handwritten migrations state no formats.
      const from = stated ?? (old === undefined || keepsType ? to : impliedFormat(old.type));
      const isImplied = affinityOf(type) !== 'text' && to === impliedFormat(type);
      if (from !== to || !(isImplied || (keepsType && stated !== undefined))) {
        const statement = from === to ? to : `${from} -> ${to}`;
        unstated.set(table.name, { ...unstated.get(table.name), [name]: statement });
      }
      if (old === undefined) continue;
      if (affinityOf(old.type) !== affinityOf(type) || !isCompatible(from, to, isPorted)) {
        changes.push({ table: table.name, column: name, from, to });
      } else if (from !== to && splitFormat(from).members) {
        extensions.push(`allow new members in ${label(table.name, name)}`);
      } else if (splitFormat(to).members && stated !== to) {
        assumed.push({ name: label(table.name, name), isDoubtful: true });
      } else if (stated === undefined && /^text(?: array)?$/i.test(old.type)) {
        const isDoubtful = !keepsType || to !== impliedFormat(type);
        assumed.push({ name: label(table.name, name), isDoubtful });
      }
    }
  }
  return { changes, extensions, unstated: Object.fromEntries(unstated), assumed };
}

/** Includes the members of an enum array, because no CHECK can list them. */
function formatOf(column: EntityMetadata['columns'][number]): string {
  const { type, isArray, enum: members } = column;
  const isEnumArray = isArray && members?.length && /enum$|^set$/.test(String(type));
  const format = storageFormat(column);
  return isEnumArray ? withMembers(format, members.map(String)) : format;
}

function affinityOf(type: string): string {
  return affinity(type.toLowerCase());
}

/** A clause for each change that a migration states, and after which the previous release misreads the column. */
export function incompatibleFormats(stated: MigrationDeclarations['columnFormats']): string[] {
  return statedFormats(stated)
    // The migration may be older than the option `portedFrom`.
    .filter(({ from, to }) => !isCompatible(from, to, false))
    .map(
      ({ table, column, from, to }) =>
        `changes the format of the column ${label(table, column)} from ${from} to ${to}`,
    );
}

/** Whether every value of `from` has the same meaning in `to`. */
function isCompatible(from: string, to: string, isPorted: boolean): boolean {
  const [old, current] = [splitFormat(from), splitFormat(to)];
  if (old.base === current.base) {
    // Earlier migrations state the format of an enum array without its members.
    return old.members?.every((it) => current.members?.includes(it) ?? true) ?? true;
  }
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

export function describeFormatRisk({ table, column, from, to }: FormatChange): string {
  return (
    `The migration fails if a value in ${label(table, column)} would change its meaning or become unreadable as ` +
    `${to}. Each value must be ${conversionRule(from, to).expected}. Convert other values in the migration.`
  );
}

/** @param isAll whether to include the columns that show no sign of a change */
export function describeAssumedFormats({ assumed }: Formats, isAll: boolean): string[] {
  const names = assumed.filter(({ isDoubtful }) => isAll || isDoubtful).map(({ name }) => name);
  if (names.length === 0) return [];
  const more =
    isAll && names.length > LISTED_COLUMNS
      ? ` and ${names.length - LISTED_COLUMNS} more columns`
      : '';
  return [
    `No migration states the format of ${names.slice(0, isAll ? LISTED_COLUMNS : undefined).join(', ')}${more}, so the generator assumes that it has not changed, ` +
      'for example between text and simple-json, or in the members of an enum array. If it has, state the old format in the static property columnFormats of your last migration, and generate again.',
  ];
}
