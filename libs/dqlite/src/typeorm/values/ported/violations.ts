/** Identifies a violated constraint from SQLite's message, the statement and the entities. */
import type { DataSource, EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { InvalidKind } from '../parameters.js';
import { rulesOf } from '../value-rules.js';
import type { Write } from './written-values.js';

/** Why the database rejected a statement. A field is undefined if it cannot be known. */
export interface Violation {
  readonly kind:
    | InvalidKind
    | 'unique'
    | 'missingParent'
    | 'referenced'
    | 'omitted'
    | 'check'
    | 'upsertedTwice'
    | 'clearedParent';
  /** For a foreign key, the referencing table. */
  readonly table?: string | undefined;
  readonly referencedTable?: string | undefined;
  readonly constraint?: string | undefined;
  readonly columns?: readonly string[] | undefined;
}

/**
 * @param isBuilt whether a query builder wrote the statement
 * @returns undefined for any other constraint error, such as a trigger's
 */
export function violationOf(
  message: string,
  { entityMetadatas }: DataSource,
  write: Write | undefined,
  isBuilt: boolean,
): Violation | undefined {
  const [, type, subject = ''] = /^([A-Z ]+) constraint failed(?:: (.*))?$/s.exec(message) ?? [];
  const entitiesOf = (table: string | undefined): EntityMetadata[] =>
    entityMetadatas.filter(({ tableName }) => tableName.toLowerCase() === table?.toLowerCase());
  if (type === 'FOREIGN KEY') return foreignKeyViolation(entityMetadatas, write);
  if (type === 'CHECK') {
    const entities = entitiesOf(write?.table);
    // SQLite reports the unnamed CHECK of an enum by the name of its column.
    if (entities.some((it) => it.findColumnWithDatabaseName(subject)?.enum))
      return { kind: 'enum' };
    return { kind: 'check', table: entities[0]?.tableName ?? write?.table, constraint: subject };
  }
  if (type !== 'UNIQUE' && type !== 'NOT NULL') return undefined;

  const expressionIndex = /^index '(.*)'$/s.exec(subject)?.[1];
  if (expressionIndex) return { kind: 'unique', table: write?.table, constraint: expressionIndex };
  const table = subject.slice(0, subject.indexOf('.'));
  const columns = subject.split(', ').map((name) => name.slice(table.length + 1));
  if (type === 'UNIQUE') {
    const names = entitiesOf(table).map((entity) => uniqueKeyName(entity, columns));
    return { kind: 'unique', table, columns, constraint: names.find(Boolean) };
  }
  // SQLite has no keyword DEFAULT, so a query builder writes NULL for a missing value.
  const name = columns.join().toLowerCase();
  const isOmitted =
    write?.verb === 'insert' &&
    write.rows.some((row) => !row.has(name) || (isBuilt && row.get(name) === null));
  return { kind: isOmitted ? 'omitted' : 'null', table, columns };
}

/** The name that TypeORM gives the primary key on PostgreSQL. */
export function primaryKeyName({ dataSource, primaryColumns, tableName }: EntityMetadata): string {
  return (
    primaryColumns[0]?.primaryKeyConstraintName ??
    dataSource.namingStrategy.primaryKeyName(tableName, primaryColumns.map(nameOf))
  );
}

/** The columns of the primary key, and of each unique constraint or index. */
export function uniqueKeysOf(entity: EntityMetadata): (readonly ColumnMetadata[])[] {
  const keys = [...entity.uniques, ...entity.indices.filter((it) => it.isUnique)];
  return [entity.primaryColumns, ...keys.map(({ columns }) => columns)];
}

/**
 * Whether PostgreSQL would have checked the unique constraint later, when the duplicate may be gone. It checks a
 * deferrable constraint after the statement, and a deferred one before the commit.
 */
export function mayBeTemporary(
  { kind, constraint, columns = [] }: Violation,
  { entityMetadatas }: DataSource,
  write: Write | undefined,
  isInTransaction: boolean,
): boolean {
  const uniques = kind === 'unique' ? entityMetadatas.flatMap((it) => it.uniques) : [];
  const deferrable = uniques.find(({ name }) => name === constraint)?.deferrable;
  if (!deferrable) return false;
  if (isInTransaction && deferrable === 'INITIALLY DEFERRED') return true;
  const [row] = write?.verb === 'update' ? write.rows : [];
  const names = columns.map((name) => name.toLowerCase());
  return names.some((name) => row?.has(name) && row.get(name) === undefined);
}

function uniqueKeyName(entity: EntityMetadata, names: string[]): string | undefined {
  const { dataSource, indices, primaryColumns, tableName, uniques } = entity;
  const isMysql = rulesOf(dataSource).dialect === 'mysql';
  const matches = (columns: readonly ColumnMetadata[]): boolean =>
    columns.length === names.length && columns.every((it) => names.includes(nameOf(it)));
  if (matches(primaryColumns)) return isMysql ? 'PRIMARY' : primaryKeyName(entity);
  const unique = uniques.find(({ columns }) => matches(columns));
  if (unique === undefined) return indices.find((it) => it.isUnique && matches(it.columns))?.name;
  // On MySQL, TypeORM creates an index for a unique constraint.
  return isMysql
    ? (unique.givenName ?? dataSource.namingStrategy.indexName(tableName, names))
    : unique.name;
}

/** SQLite does not say which foreign key failed, so it is named only if no other one can have failed. */
function foreignKeyViolation(
  entities: readonly EntityMetadata[],
  write: Write | undefined,
): Violation {
  if (write === undefined) return { kind: 'missingParent' };
  const { verb, table, rows } = write;
  const keys = [
    ...new Map(entities.flatMap((it) => it.foreignKeys).map((key) => [key.name, key])).values(),
  ];
  const isWritten = (name: string): boolean =>
    rows.length === 0 ||
    rows.some((row) => row.has(name.toLowerCase()) && row.get(name.toLowerCase()) !== null);
  const outgoing = keys.filter(
    (key) =>
      key.entityMetadata.tableName.toLowerCase() === table && key.columnNames.some(isWritten),
  );
  const incoming = keys.filter(
    (key) =>
      key.referencedEntityMetadata.tableName.toLowerCase() === table &&
      key.referencedColumnNames.some(isWritten),
  );
  if (verb === 'delete' || (verb === 'update' && outgoing.length === 0 && incoming.length > 0)) {
    const only = incoming.length === 1 ? incoming[0] : undefined;
    // After a cascade, a foreign key of another table has failed.
    const key =
      only?.[verb === 'delete' ? 'onDelete' : 'onUpdate'] === 'CASCADE' ? undefined : only;
    return {
      kind: 'referenced',
      table: key?.entityMetadata.tableName,
      constraint: key?.name,
      columns: key?.referencedColumnNames,
    };
  }
  const key = outgoing.length === 1 ? outgoing[0] : undefined;
  return {
    kind: 'missingParent',
    table: outgoing[0]?.entityMetadata.tableName ?? table,
    referencedTable: key?.referencedEntityMetadata.tableName,
    constraint: key?.name,
    columns: key?.columnNames,
  };
}

function nameOf({ databaseName }: ColumnMetadata): string {
  return databaseName;
}
