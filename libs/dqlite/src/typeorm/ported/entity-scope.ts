/** The tables and views of a data source's entities. */
import type { DataSource, EntityMetadata } from 'typeorm';
import { valueTypeOf } from '../dialects/values.js';
import type { PortedFrom } from './ported-from.js';
import { columnNamed, type Columns, Scope } from './scope.js';
import { StatementEditor } from './statement-editor.js';
import { StatementWalker } from './statement-walker.js';
import { parseNodes } from './syntax.js';

export function entityScope({ entityMetadatas }: DataSource, database: PortedFrom): Scope {
  const scope = new Scope(database);
  // The root of an inheritance hierarchy has the columns of its children.
  for (const entity of entityMetadatas.filter(({ tableType }) => tableType !== 'entity-child')) {
    let columns: Columns | undefined;
    const name = entity.tablePath.toLowerCase();
    // Several entities may map the same table.
    const other = scope.tables.get(name);
    scope.tables.set(name, () => (columns ??= [...(other?.() ?? []), ...columnsOf(entity, scope)]));
  }
  return scope;
}

function columnsOf(entity: EntityMetadata, scope: Scope): Columns {
  const selected = viewColumns(entity, scope);
  return entity.columns
    .filter(({ isVirtualProperty }) => !isVirtualProperty)
    .map((column) => {
      let defaultSql: string | undefined;
      return {
        name: column.databaseName,
        type: valueTypeOf(column) ?? columnNamed(selected, column.databaseName.toLowerCase())?.type,
        isNullable: column.isNullable || entity.tableType === 'view',
        defaultSql: () => (defaultSql ??= entity.dataSource.driver.normalizeDefault(column)),
      };
    });
}

/** `@ViewColumn()` declares no type, so the types come from the view's query. */
function viewColumns(
  { expression = '', dataSource, tablePath }: EntityMetadata,
  outer: Scope,
): Columns {
  const sql = typeof expression === 'string' ? expression : expression(dataSource).getQuery();
  const scope = new Scope(outer.database, outer);
  // The expression of a view that a migration creates may select from the view itself.
  scope.tables.set(tablePath.toLowerCase(), () => []);
  return new StatementWalker(new StatementEditor(sql, false)).visit(parseNodes(sql), scope);
}
