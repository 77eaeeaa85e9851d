/** The log stores a primary key as the SQL literals of its values, such as `7,'eth0'`. JSON would lose blobs and digits. */
import type { DataSource, EntityMetadata, FindOptionsWhere } from 'typeorm';
import type { Parameter } from '../common/service-database.js';

/** The primary columns of an entity, as `find()` returns them. It lacks the other properties, and can be the `where` of a find method. */
export type RowKey<Entity> = Partial<Entity> & FindOptionsWhere<Entity>;

const LITERALS = /X?'[^']*(?:''[^']*)*'|[^,]+/g;

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** SQLite ignores the case of ASCII letters in a name. */
export function foldName(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** The SQL expression for the key of `row`. */
export function keySql(row: string, columns: readonly string[]): string {
  return columns.map((column) => `quote(${row}.${quoteName(column)})`).join(` || ',' || `);
}

/** The values of a key, as a query would return them. */
export function parseKey(key: string): Parameter[] {
  return (key.match(LITERALS) ?? []).map((literal) => {
    if (literal.startsWith("'")) return literal.slice(1, -1).replaceAll("''", "'");
    if (literal.startsWith('X')) return Buffer.from(literal.slice(2, -1), 'hex');
    if (literal === 'NULL') return null;
    const number = Number(literal.replace('Inf', 'Infinity'));
    return /^-?\d+$/.test(literal) && !Number.isSafeInteger(number) ? BigInt(literal) : number;
  });
}

/** Maps the literals that a collation treats as equal to the same text. */
const NORMALIZERS: Readonly<Record<string, (literal: string) => string>> = {
  NOCASE: foldName,
  RTRIM: (literal) => `${literal.slice(0, -1).trimEnd()}'`,
};

type Column = EntityMetadata['primaryColumns'][number];

/** Converts the logged keys of one table to an entity's properties. */
export class EntityKeys {
  /** The table's name in the log. */
  readonly source: string;

  /**
   * @param columns the table's primary key, whose order can differ from the entity's
   * @param collations those of `columns`, in upper case
   */
  constructor(
    private readonly dataSource: DataSource,
    private readonly entity: EntityMetadata,
    readonly columns: readonly string[],
    private readonly collations: readonly string[],
  ) {
    this.source = foldName(entity.tableName);
  }

  /** The entity's primary columns, in the order of {@link columns}. */
  get primaryColumns(): Column[] {
    const names = this.columns.map(foldName);
    const positionOf = ({ databaseName }: Column): number => names.indexOf(foldName(databaseName));
    return this.entity.primaryColumns.toSorted((a, b) => positionOf(a) - positionOf(b));
  }

  /** The same text for all keys that select one row. `undefined` if the table's keys have only one spelling. */
  identityOf(key: string): string | undefined {
    if (!this.collations.some((it) => it in NORMALIZERS)) return undefined;
    return (key.match(LITERALS) ?? [])
      .map((literal, at) => NORMALIZERS[this.collations[at] ?? '']?.(literal) ?? literal)
      .join();
  }

  toEntityKey<Entity>(key: string): RowKey<Entity> {
    const values = parseKey(key);
    const names = this.columns.map(foldName);
    const result = {};
    for (const column of this.entity.primaryColumns) {
      const stored = values[names.indexOf(foldName(column.databaseName))];
      // An embedded entity can have several primary columns.
      const owner = (column.embeddedMetadata?.parentPropertyNames ?? []).reduce<
        Record<string, object>
      >((parent, name) => (parent[name] ??= {}) as Record<string, object>, result);
      owner[column.propertyName] = this.dataSource.driver.prepareHydratedValue(stored, column);
    }
    return result as RowKey<Entity>;
  }
}
