/** Decides from two schemas what an import does with each object of the file. */
import { sqlTokens } from '@microcluster/dqlite/internal';
import { clusterTablesIn } from '../../database/tables/cluster-tables.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { isVirtualTable, shadowTablesOf } from '../../database/copy/virtual-tables.js';
import { foldName } from '../../database/sql/sql-literals.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** A table of the file, with the cluster's table of the same name if there is one. */
export interface PlannedTable {
  readonly source: SchemaObject;
  readonly target: SchemaObject | undefined;
}

export interface ImportPlan {
  /** The tables to import, without shadow tables. */
  readonly tables: readonly PlannedTable[];
  /** The objects to create, in order. Includes virtual tables that exist, because they are created again. */
  readonly created: readonly SchemaObject[];
  /** The cluster's triggers that must not fire, because the rows in the file already show their effects. */
  readonly suspended: readonly SchemaObject[];
  readonly notes: readonly string[];
}

const TYPEORM_MIGRATION_COLUMNS = /"timestamp" bigint NOT NULL, "name" varchar/i;

/** The error for an import that the cluster rejects. @param reason complete sentences */
export function importConflict(reason: string, cause?: unknown): MicroclusterError {
  const params = { reason: `${reason} Nothing was imported.` };
  return new MicroclusterError('CONFLICT', params, cause === undefined ? undefined : { cause });
}

/** Names for a message: `"a", "b"`. */
export function listNames(objects: readonly { readonly name: string }[]): string {
  return objects.map(({ name }) => `"${name}"`).join(', ');
}

/**
 * @param exclude names of objects to leave out
 * @throws MicroclusterError `CONFLICT` if the file cannot be imported as a whole
 */
export function planImport(
  file: readonly SchemaObject[],
  cluster: readonly SchemaObject[],
  exclude: readonly string[],
): ImportPlan {
  const notes: string[] = [];
  const note = (text: string, objects: readonly SchemaObject[]): void => {
    if (objects.length > 0) notes.push(`${text}: ${listNames(objects)}`);
  };
  const included = withoutExcluded(file, exclude);
  const reserved = reservedTables(included);
  const bookkeeping = included.filter((object) => isTypeormBookkeeping(object, cluster));
  note("Skipped the framework's tables", reserved);
  note("Skipped TypeORM's own tables", bookkeeping);
  const objects = without(included, [...reserved, ...bookkeeping]);

  const shadows = objects.flatMap((object) => shadowTablesOf(object, objects));
  const tables = objects
    .filter((object) => object.type === 'table' && !shadows.includes(object))
    .map((source) => ({ source, target: counterpartOf(source, cluster) }));
  for (const table of tables) requireSameKind(table);
  const filled = tables.flatMap(({ source, target }) =>
    target === undefined || isVirtualTable(source) ? [] : [source],
  );
  const views = objects.filter(
    (object) => object.type === 'view' && counterpartOf(object, cluster),
  );
  const existing = [...filled, ...views];
  const created = without(objects, existing);
  for (const object of created) rejectFrameworkAccess(object);

  const isMissingFrom = (schema: readonly SchemaObject[]) => (object: SchemaObject) =>
    counterpartOf(object, schema) === undefined;
  const triggers = belongingTo(cluster, filled).filter(({ type }) => type === 'trigger');
  note(
    'Created tables and views that no migration has created',
    created
      .filter(
        (object) =>
          (object.type === 'table' || object.type === 'view') && !shadows.includes(object),
      )
      .filter(isMissingFrom(cluster)),
  );
  note(
    "Skipped indexes and triggers that the cluster's tables do not have",
    belongingTo(objects, existing).filter(isMissingFrom(cluster)),
  );
  note('Ran triggers that the file does not have', triggers.filter(isMissingFrom(file)));
  const suspended = triggers.filter((trigger) => counterpartOf(trigger, file));
  return { tables, created, suspended, notes };
}

function counterpartOf(
  { type, name }: SchemaObject,
  schema: readonly SchemaObject[],
): SchemaObject | undefined {
  return schema.find((other) => other.type === type && foldName(other.name) === foldName(name));
}

/** The tables and views `owners`, with their indexes and triggers. */
function belongingTo(
  objects: readonly SchemaObject[],
  owners: readonly SchemaObject[],
): SchemaObject[] {
  const names = new Set(owners.map(({ name }) => foldName(name)));
  return objects.filter(({ table }) => names.has(foldName(table)));
}

function without(
  objects: readonly SchemaObject[],
  owners: readonly SchemaObject[],
): SchemaObject[] {
  const removed = new Set(belongingTo(objects, owners));
  return objects.filter((object) => !removed.has(object));
}

/** Triggers have their own namespace, so a name means a trigger only if nothing else has it. */
function withoutExcluded(file: readonly SchemaObject[], names: readonly string[]): SchemaObject[] {
  const excluded = names.flatMap((name) => {
    const named = file.filter((object) => foldName(object.name) === foldName(name));
    const found = named.find(({ type }) => type !== 'trigger') ?? named[0];
    if (found === undefined)
      throw importConflict(`The file has no table, view, index or trigger "${name}" to exclude.`);
    return [found, ...shadowTablesOf(found, file)];
  });
  return without(file, excluded).filter((object) => !excluded.includes(object));
}

/**
 * In a cluster's database, tables with reserved names are the framework's and are skipped. In any other database they
 * hold application data, so the import is rejected.
 */
function reservedTables(objects: readonly SchemaObject[]): SchemaObject[] {
  const reserved = objects.filter(
    ({ type, name }) => type === 'table' && TABLE_REGISTRY.isFrameworkTable(name),
  );
  const isClusterDatabase = reserved.some(({ name }) => name !== 'schemas');
  if (isClusterDatabase || reserved.length === 0) return reserved;
  throw importConflict(
    `The table name ${listNames(reserved)} is reserved. Rename the table in a copy of the file, or leave it out with --exclude.`,
  );
}

/** The cluster records its migrations itself, and those migrations fill `typeorm_metadata`. */
function isTypeormBookkeeping(object: SchemaObject, cluster: readonly SchemaObject[]): boolean {
  if (object.name === 'typeorm_metadata') return counterpartOf(object, cluster) !== undefined;
  return object.name === 'migrations' && TYPEORM_MIGRATION_COLUMNS.test(object.sql);
}

/** A virtual table is copied through its shadow tables, whose format depends on its definition. */
function requireSameKind({ source, target }: PlannedTable): void {
  if (target === undefined || !(isVirtualTable(source) || isVirtualTable(target))) return;
  if (normalized(source.sql) === normalized(target.sql)) return;
  throw importConflict(
    `The virtual table "${source.name}" has a different definition in the cluster. Leave it out with --exclude, and rebuild it after the import.`,
  );
}

function normalized(sql: string): string {
  const tokens = [...sqlTokens(sql)];
  return tokens.map(({ kind, text }) => (kind === 'string' ? text : foldName(text))).join(' ');
}

/** As in a restore: a trigger from a file must not be able to write a join token, for example. */
function rejectFrameworkAccess(object: SchemaObject): void {
  const used = clusterTablesIn(object);
  if (used.length === 0) return;
  throw importConflict(
    `The ${object.type} "${object.name}" uses the reserved table ${used.join(' and ')}. Create "${object.table}" in a migration first, or leave it out with --exclude.`,
  );
}
