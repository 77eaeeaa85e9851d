/** The tables and views of a data source's entities. */
import type { DataSource, EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { foldName } from '../../sql/sql-names.js';
import { NOW } from './column-types.js';
import { columnTypeOf, valueTypeOf } from './codecs.js';
import { InvalidValue } from './parameters.js';
import { requireAllowed } from './differences.js';
import { columnNamed, type Columns, Scope } from './scope.js';
import { StatementEditor } from './statement-editor.js';
import { isExact } from './exact/exact-type.js';
import { familyOf } from './value-type.js';
import { parseNodes } from './syntax.js';
import { rulesOf } from './value-rules.js';

export function entityScope(dataSource: DataSource): Scope {
  const { entityMetadatas } = dataSource;
  const scope = new Scope(rulesOf(dataSource).dialect);
  // The root of an inheritance hierarchy has the columns of its children.
  for (const entity of entityMetadatas.filter(({ tableType }) => tableType !== 'entity-child')) {
    let columns: Columns | undefined;
    const name = foldName(entity.tablePath);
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
      const isView = entity.tableType === 'view';
      const type = columnTypeOf(column);
      const source = columnNamed(selected, foldName(column.databaseName));
      let stored: string | undefined;
      let written: string | undefined;
      return {
        name: column.databaseName,
        // TypeORM only guesses the type of a view's column.
        type: isView && isExact(type) ? (source?.type ?? type) : (type ?? source?.type),
        isNullable: column.isNullable || isView,
        origin: isView ? source?.origin : column,
        isSqlite: source?.isSqlite,
        storedDefault: () => (stored ??= storedDefault(column)),
        defaultSql: () => (written ??= entity.dataSource.driver.normalizeDefault(column)),
        missingKey: isAssignedRowid(column, entity)
          ? new InvalidValue(`${entity.tableName}.${column.databaseName}`, 'null')
          : undefined,
      };
    });
}

/** An expression that the driver has not translated is converted like any other. */
function storedDefault(column: ColumnMetadata): string | undefined {
  const sql = column.entityMetadata.dataSource.driver.normalizeDefault(column);
  const isUnchanged = typeof column.default === 'function' && column.default() === sql;
  const type = valueTypeOf(column);
  const isTimestamp = sql === NOW && type !== undefined && familyOf(type) === 'timestamp';
  return isUnchanged && !isTimestamp ? undefined : sql;
}

/** SQLite generates a missing `integer` primary key, whatever its other constraints. */
function isAssignedRowid(column: ColumnMetadata, entity: EntityMetadata): boolean {
  const { dataSource, primaryColumns, tablePath } = entity;
  if (!column.isPrimary || primaryColumns.length > 1) return false;
  const isGenerated = dataSource.entityMetadatas.some(
    (it) => it.tablePath === tablePath && it.primaryColumns[0]?.isGenerated,
  );
  return !isGenerated && dataSource.driver.normalizeType(column) === 'integer';
}

/** `@ViewColumn()` declares no type, so the types come from the view's query. */
function viewColumns(view: EntityMetadata, outer: Scope): Columns {
  const { dataSource, tablePath } = view;
  const sql = viewSql(view);
  const scope = new Scope(outer.database, outer);
  // Register an empty list first, because a view that a migration creates may select from itself.
  scope.tables.set(foldName(tablePath), () => []);
  const editor = new StatementEditor(sql, 'view');
  const columns = rulesOf(dataSource).createWalker(editor).visit(parseNodes(sql), scope);
  requireAllowed(dataSource, editor.differences);
  return columns;
}

function viewSql({ expression = '', dataSource }: EntityMetadata): string {
  try {
    return typeof expression === 'string' ? expression : expression(dataSource).getQuery();
  } catch (error) {
    // TypeORM reads a view without building its query, which may need other entities. The declared types then apply.
    if (rulesOf(dataSource).isPorted) throw error;
    return '';
  }
}
