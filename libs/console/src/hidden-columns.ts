/** The columns that the application's entities mark with `select: false`, which often hold keys or password hashes. */
import type { DataSource, EntityMetadata } from 'typeorm';

type Column = EntityMetadata['columns'][number];

/** Decides which properties of an application's rows are shown. */
export type HiddenProperties = Pick<HiddenColumns, 'hasProperty'>;

/** The property of a row that contains a nested object. */
interface Place {
  readonly row: object;
  readonly property: string;
}

const FLAGS = new Set<unknown>([true, false, 0, 1, 0n, 1n, null, undefined]);

/** The rows of an `EntitySchema` have no class that identifies their entity. */
const loaded = new WeakMap<object, EntityMetadata>();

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

  /** A plain object, such as a row of `query()`, can come from any table, so only the property's name decides. */
  hasProperty(holder: object, property: string, within?: Place): boolean {
    if (!this.columns.some((column) => isNameOf(holder, property, column))) return false;
    if (this.entityOf(holder) !== undefined)
      return this.columnAt(holder, property)?.isSelect !== true;
    return within === undefined || !isParsed(this.columnAt(within.row, within.property));
  }

  private entityOf(row: object): EntityMetadata | undefined {
    return this.entities.find(({ target }) => target === row.constructor) ?? loaded.get(row);
  }

  private columnAt(row: object, property: string): Column | undefined {
    return this.entityOf(row)?.columns.find(({ propertyPath }) => propertyPath === property);
  }
}

/** Records the entity of a row that the console has loaded, and those of its related rows. */
export function rememberEntity(row: unknown, entity: EntityMetadata): void {
  if (typeof row !== 'object' || row === null || loaded.has(row)) return;
  loaded.set(row, entity);
  for (const relation of entity.relations.filter(({ isLazy }) => !isLazy)) {
    for (const related of [relation.getEntityValue(row)].flat()) {
      rememberEntity(related, relation.inverseEntityMetadata);
    }
  }
}

/** `getRawMany()` can put any alias before the name of a column. */
function isNameOf(holder: object, property: string, column: Column): boolean {
  const { propertyName, databaseName } = column;
  if (property === propertyName) return true;
  // `has_password` only says whether there is a value.
  if (isSame(property, `has_${databaseName}`)) return !FLAGS.has(Reflect.get(holder, property));
  return `_${property}`.toLowerCase().endsWith(`_${databaseName}`.toLowerCase());
}

/** Whether a column's value is parsed from what it stores, and so cannot have the columns of other rows. */
function isParsed(column: Column | undefined): boolean {
  return String(column?.type).includes('json') || column?.transformer !== undefined;
}

function isSame(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
