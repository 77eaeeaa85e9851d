/** Finds the tables and views that belong to the application. */
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import { foldName } from '../sql/sql-literals.js';
import { executorOf } from '../sql/typeorm-session.js';
import { FeaturesTable } from './features-table.js';
import type { SchemaObject } from '../copy/contents.js';
import { TABLE_REGISTRY } from './table-registry.js';
import { isVirtualTable, shadowTablesOf } from '../copy/virtual-tables.js';

/** A table or view of the application. */
export interface ApplicationTable {
  readonly name: string;
  readonly type: 'table' | 'view' | 'virtual';
  /** The CREATE statement. */
  readonly sql: string;
}

const objectRow = z.object({ type: z.enum(['table', 'view']), name: z.string(), sql: z.string() });

/**
 * Lists the application's tables and views by name. It leaves out the tables of SQLite, of the framework and of
 * features, and the tables in which a virtual table stores its data.
 *
 * It also leaves out every name that starts with `core_`, because a member with a newer release may have created a
 * framework table that this release does not know.
 *
 * @param manager the entity manager of a transaction
 * @param options.features also lists the tables of features, after the application's own
 */
export async function applicationTables(
  manager: EntityManager,
  { features = false }: { readonly features?: boolean } = {},
): Promise<ApplicationTable[]> {
  const executor = executorOf(manager);
  const rows = await executor.query(
    `SELECT type, name, sql FROM sqlite_master WHERE type IN ('table', 'view') ORDER BY name COLLATE NOCASE`,
  );
  const objects = rows.map((row): SchemaObject => {
    const object = objectRow.parse(row);
    return { kind: 'object', table: object.name, ...object };
  });
  const shadows = new Set(objects.flatMap((object) => shadowTablesOf(object, objects)));
  const tables = objects
    .filter((object) => !shadows.has(object))
    .filter(
      ({ name }) => TABLE_REGISTRY.isApplicationTable(name) && !foldName(name).startsWith('core_'),
    )
    .map((object) => ({ name: object.name, type: typeOf(object), sql: object.sql }));
  const registry = TABLE_REGISTRY.with(await new FeaturesTable(executor).schemas());
  const own = tables.filter(({ name }) => registry.isApplicationTable(name));
  return features ? [...own, ...tables.filter((table) => !own.includes(table))] : own;
}

function typeOf(object: SchemaObject): ApplicationTable['type'] {
  if (object.type === 'view') return 'view';
  return isVirtualTable(object) ? 'virtual' : 'table';
}
