/** The columns that the application's entities mark with `select: false`, which often hold keys or password hashes. */
import type { DataSource, EntityMetadata } from 'typeorm';

type Column = EntityMetadata['columns'][number];

/** Decides which properties of an application's rows are shown. */
export type HiddenProperties = Pick<HiddenColumns, 'hasProperty' | 'isStoredValue'>;

export class HiddenColumns {
  private readonly columns: readonly Column[];

  constructor(readonly entities: DataSource['entityMetadatas']) {
    this.columns = entities.flatMap(({ columns }) => columns).filter(({ isSelect }) => !isSelect);
  }

  /** The names of their tables, as the entities spell them. */
  get tables(): string[] {
    return [...new Set(this.columns.map(({ entityMetadata }) => entityMetadata.tableName))];
  }

  /** Ignores the case of both names, as SQLite does. */
  has(table: string, column: string): boolean {
    return this.columns.some(
      ({ entityMetadata, databaseName }) =>
        isSame(entityMetadata.tableName, table) && isSame(databaseName, column),
    );
  }

  /** A plain object, such as a row of `query()`, can come from any table, so only the property's name decides. */
  hasProperty(holder: object, property: string): boolean {
    if (!this.columns.some((column) => isPropertyOf(column, holder, property))) return false;
    const entity = this.entities.find(({ target }) => target === holder.constructor);
    return entity?.columns.find((column) => column.propertyPath === property)?.isSelect !== true;
  }

  /** Whether a property has a column's value, such as JSON, and so cannot have a related or embedded entity. */
  isStoredValue(property: string): boolean {
    const has = (parts: readonly { propertyPath: string }[]): boolean =>
      parts.some(({ propertyPath }) => propertyPath === property);
    return (
      this.entities.some(({ columns }) => has(columns)) &&
      !this.entities.some(({ relations, embeddeds }) => has(relations) || has(embeddeds))
    );
  }
}

function isPropertyOf(column: Column, holder: object, property: string): boolean {
  const { propertyName, databaseName, entityMetadata } = column;
  if (propertyName === property || isSame(databaseName, property)) return true;
  if (!property.endsWith(`_${databaseName}`)) return false;
  // `getRawMany()` puts an alias before the name of each of the entity's columns.
  const alias = property.slice(0, -databaseName.length);
  return entityMetadata.columns.some((it) => it !== column && alias + it.databaseName in holder);
}

function isSame(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
