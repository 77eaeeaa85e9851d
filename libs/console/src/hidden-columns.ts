/** The columns that the application's entities mark with `select: false`, which often hold keys or password hashes. */
import type { DataSource, EntityMetadata } from 'typeorm';

/** Whether a property of a row, or of an object within it, must not be shown. */
export type IsHidden = (holder: object, property: string) => boolean;

export class HiddenColumns {
  private readonly columns: EntityMetadata['columns'];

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
    const isNamed = ({ propertyName, databaseName }: EntityMetadata['columns'][number]): boolean =>
      propertyName === property || isSame(databaseName, property);
    if (!this.columns.some(isNamed)) return false;
    const entity = this.entities.find(({ target }) => target === holder.constructor);
    return entity?.columns.find((column) => column.propertyPath === property)?.isSelect !== true;
  }
}

function isSame(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
