/** TypeORM derives the names of join tables, closure tables and their columns from the tables that they connect. */
import type { EntityMetadata } from 'typeorm';
import { renameColumn, renameTable, type Rename } from './renames.js';
import {
  isSameName,
  named,
  type Column,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';

/** The renames of join and closure tables that `renames` implies. */
export function junctionTableRenames(
  entities: readonly EntityMetadata[],
  renames: readonly Rename[],
  stored: SchemaModel,
): Rename[] {
  const prefix = entities[0]?.dataSource.options.entityPrefix ?? '';
  const formerName = ({ tableName }: EntityMetadata): string => {
    const rename = renames.find(({ table }) => isSameName(table?.to, tableName));
    return (rename?.table?.from ?? tableName).slice(prefix.length);
  };
  return entities
    .flatMap((entity) => formerJunctions(entity, formerName))
    .flatMap(([name, { tableName }]) => {
      const old = named(stored.tables, prefix + name);
      const isNeeded = entities.some((it) => isSameName(it.tableName, old?.name));
      if (old === undefined || isNeeded || named(stored.tables, tableName)) return [];
      return [renameTable(old.name, tableName)];
    })
    .filter((rename, at, all) => all.findIndex((it) => it.table?.to === rename.table?.to) === at);
}

/** Each junction of the entity, after the name that TypeORM gave it while the tables had their former names. */
function formerJunctions(
  entity: EntityMetadata,
  formerName: (entity: EntityMetadata) => string,
): [string, EntityMetadata][] {
  const { namingStrategy: naming } = entity.dataSource;
  // Use `manyToManyRelations`, because TypeORM can leave `ownerManyToManyRelations` empty.
  const junctions = entity.manyToManyRelations
    .filter(({ isOwning }) => isOwning)
    .flatMap((relation): [string, EntityMetadata][] => {
      const { junctionEntityMetadata: junction, inverseEntityMetadata, inverseRelation } = relation;
      const [owner, inverse] = [
        formerName(relation.entityMetadata),
        formerName(inverseEntityMetadata),
      ];
      const name = naming.joinTableName(
        owner,
        inverse,
        relation.propertyPath,
        inverseRelation?.propertyName ?? '',
      );
      return junction === undefined ? [] : [[name, junction]];
    });
  if (entity.treeType !== 'closure-table') return junctions;
  return [
    ...junctions,
    [naming.closureJunctionTableName(formerName(entity)), entity.closureJunctionTable],
  ];
}

/** Pairs the old and the new columns of each junction that refer to the same column, in their order. */
export function junctionColumnRenames(
  entities: readonly EntityMetadata[],
  stored: SchemaModel,
  declared: SchemaModel,
): Rename[] {
  const junctions = entities.filter(({ isJunction }) => isJunction);
  return declared.tables.flatMap((to) => {
    const from = named(stored.tables, to.name);
    if (from === undefined || !junctions.some((it) => isSameName(it.tableName, to.name))) return [];
    const unpaired = [...from.columns];
    return to.columns.flatMap((column) => {
      const at = unpaired.findIndex((it) => isSameName(targetOf(from, it), targetOf(to, column)));
      const [old] = at === -1 ? [] : unpaired.splice(at, 1);
      const isRenamed = old && !named(to.columns, old.name) && !named(from.columns, column.name);
      return isRenamed ? [renameColumn(from.name, old.name, column.name)] : [];
    });
  });
}

/** The table and the column that a column refers to. */
function targetOf({ clauses }: TableModel, { name }: Column): string | undefined {
  for (const { reference } of clauses) {
    const at = reference?.columns.findIndex((it) => isSameName(it, name)) ?? -1;
    if (at !== -1) return JSON.stringify([reference?.parent, reference?.parentColumns[at]]);
  }
  return undefined;
}
