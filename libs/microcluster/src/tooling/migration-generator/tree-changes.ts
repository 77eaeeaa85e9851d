/** A tree entity needs its closure table or path columns filled for the rows that it already has. */
import type { EntityMetadata } from 'typeorm';
import { label } from './describe-changes.js';
import { named, type SchemaModel } from './schema-model.js';

export interface NewTree {
  readonly table: string;
  /** Fills the closure table. Absent if the developer must write the backfill. */
  readonly backfill?: { readonly statement: string; readonly description: string };
  /** The new table or columns. */
  readonly structure: string;
}

export function newTrees(entities: readonly EntityMetadata[], stored: SchemaModel): NewTree[] {
  return entities.flatMap((entity): NewTree[] => {
    const { tableName: table, treeType, closureJunctionTable: closure } = entity;
    const columns = named(stored.tables, table)?.columns;
    if (columns === undefined || !entity.synchronize || entity.tableType === 'entity-child')
      return [];
    if (treeType === 'closure-table') {
      if (named(stored.tables, closure.tableName)) return [];
      const statement = closureBackfill(entity);
      const structure = label(closure.tableName);
      const description = `fill ${structure} from the parents in ${label(table)}`;
      return [{ table, structure, ...(statement && { backfill: { statement, description } }) }];
    }
    const added = [
      entity.materializedPathColumn,
      entity.nestedSetLeftColumn,
      entity.nestedSetRightColumn,
    ]
      .flatMap((column) => column?.databaseName ?? [])
      .filter((name) => !named(columns, name));
    return added.length === 0
      ? []
      : [{ table, structure: added.map((it) => label(table, it)).join(' and ') }];
  });
}

export function describeMissingBackfills(trees: readonly NewTree[]): string[] {
  return trees
    .filter(({ backfill }) => backfill === undefined)
    .map(
      ({ table, structure }) =>
        `Tree queries give wrong results for the existing rows of ${label(table)}. Fill ${structure} in the migration.`,
    );
}

/** Pairs each row with itself and with each of its ancestors. UNION ends a cycle. */
function closureBackfill(entity: EntityMetadata): string | undefined {
  const { closureJunctionTable: closure, tableName } = entity;
  const [parent] = entity.treeParentRelation?.joinColumns ?? [];
  const [key] = entity.primaryColumns;
  if (parent === undefined || key === undefined || parent.referencedColumn !== key)
    return undefined;
  if (closure.columns.length !== 2) return undefined;
  const [table, id, parentId] = [tableName, key.databaseName, parent.databaseName].map((it) =>
    label(it),
  );
  const columns = [...closure.ancestorColumns, ...closure.descendantColumns];
  return `WITH RECURSIVE "closure paths" (ancestor, descendant) AS (
        SELECT ${id}, ${id} FROM ${table}
        UNION SELECT node.${parentId}, path.descendant
        FROM "closure paths" path JOIN ${table} node ON node.${id} = path.ancestor
        WHERE node.${parentId} NOT NULL)
      INSERT INTO ${label(closure.tableName)} (${columns.map((it) => label(it.databaseName)).join(', ')})
      SELECT ancestor, descendant FROM "closure paths"`;
}
