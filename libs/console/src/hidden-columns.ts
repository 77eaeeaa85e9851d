/** The columns that the application's entities mark with `select: false`, which often hold keys or password hashes. */
import type { DataSource, EntityMetadata } from 'typeorm';

type Column = EntityMetadata['columns'][number];

/** Decides which properties of an application's rows are shown. */
export type HiddenProperties = Pick<HiddenColumns, 'hasProperty'>;

/** The entity of each row that the console has loaded itself. The rows of an `EntitySchema` have no class. */
export const ENTITY_OF = new WeakMap<object, EntityMetadata>();

export class HiddenColumns {
  private readonly columns: readonly Column[];

  constructor(readonly entities: DataSource['entityMetadatas']) {
    this.columns = entities.flatMap(({ columns }) => columns).filter(({ isSelect }) => !isSelect);
  }

  /** The names of their tables, as the entities spell them. */
  get tables(): string[] {
    return [...new Set(this.columns.map(({ entityMetadata }) => entityMetadata.tableName))];
  }

  /** The names of a table's hidden columns. */
  namesIn(table: string): string[] {
    return this.columns
      .filter(({ entityMetadata }) => isSame(entityMetadata.tableName, table))
      .map(({ databaseName }) => databaseName);
  }

  /** Ignores the case of both names, as SQLite does. */
  has(table: string, column: string): boolean {
    return this.namesIn(table).some((name) => isSame(name, column));
  }

  /**
   * A plain object, such as a row of `query()`, can come from any table, so only the property's name decides.
   *
   * @param within the row's property that contains `holder`
   */
  hasProperty(holder: object, property: string, within?: string): boolean {
    if (!this.columns.some((column) => isNameOf(property, column))) return false;
    const entity =
      this.entities.find(({ target }) => target === holder.constructor) ?? ENTITY_OF.get(holder);
    if (entity === undefined) return within === undefined || !this.isJson(within);
    return entity.columns.find((column) => column.propertyPath === property)?.isSelect !== true;
  }

  /** Whether a property has a column's parsed value, and so cannot have a related or embedded entity. */
  private isJson(property: string): boolean {
    const isNamed = (part: { propertyPath: string }): boolean => part.propertyPath === property;
    const isParsed = ({ type, transformer }: Column): boolean =>
      String(type).includes('json') || transformer !== undefined;
    return (
      this.entities.some(({ columns }) => columns.filter(isNamed).some(isParsed)) &&
      !this.entities.some(({ relations, embeddeds }) => [...relations, ...embeddeds].some(isNamed))
    );
  }
}

/** `getRawMany()` can put any alias before the name of a column. `has_password` only says whether there is a value. */
function isNameOf(property: string, { propertyName, databaseName }: Column): boolean {
  if (property === propertyName) return true;
  if (isSame(property, `has_${databaseName}`)) return false;
  return `_${property}`.toLowerCase().endsWith(`_${databaseName}`.toLowerCase());
}

function isSame(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
