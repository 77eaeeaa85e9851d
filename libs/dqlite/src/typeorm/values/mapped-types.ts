/** Maps the column types and options of PostgreSQL and MySQL to those of SQLite. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DqliteError } from '../../errors/index.js';

/**
 * The declarations of enums and arrays. Both have TEXT affinity. They differ from `text` so that the schema builder
 * notices when a column changes from one to the other.
 */
export const ENUM_TYPE = 'enum text';
export const ARRAY_TYPE = 'text array';

/** For each SQLite type, the types that are mapped to it. TypeORM's SQLite drivers reject all of them. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  [ENUM_TYPE]: ['enum'],
  [ARRAY_TYPE]: ['set'],
  datetime: ['timestamp', 'timestamptz', 'timestamp with time zone', 'timestamp without time zone'],
  time: ['timetz', 'time with time zone', 'time without time zone'],
  integer: ['int4', 'year'],
  real: ['float4'],
  'double precision': ['float8'],
  decimal: ['dec', 'fixed'],
  character: ['char', 'national char'],
  varchar: [
    'character varying',
    'national varchar',
    'inet',
    'inet4',
    'inet6',
    'cidr',
    'macaddr',
    'macaddr8',
  ],
  text: ['tinytext', 'mediumtext', 'longtext', 'xml'],
  citext: ['citext'],
  blob: ['bytea', 'tinyblob', 'mediumblob', 'longblob', 'binary', 'varbinary'],
};

const SQLITE_TYPES: ReadonlyMap<unknown, string> = new Map(
  Object.entries(SYNONYMS).flatMap(([type, names]) => names.map((name) => [name, type] as const)),
);

/** The types whose values or operators SQLite cannot reproduce, and what to use instead. */
const REPLACEMENTS: readonly (readonly [types: RegExp, advice: string])[] = [
  [/^interval$/, "store a number of seconds in an 'integer' column"],
  [/^money$/, "store the smallest unit of the currency in a 'bigint' column"],
  [/^(?:bit|varbit|bit varying)$/, "use 'boolean', 'integer' or 'blob'"],
  [/^ts(?:vector|query)$/, 'create an FTS5 table in a migration'],
  [/range$/, 'use a column for each bound'],
  [/^(?:ltree|jsonpath)$/, "use 'text'"],
  [
    /^(?:hstore|cube|vector|halfvec|line|lseg|box|path|circle|geography|geometry(?:collection)?|(?:multi)?(?:point|linestring|polygon))$/,
    "use 'json'",
  ],
];

/** The SQLite type that `type` is mapped to, or undefined if it needs no mapping. */
export function mappedType(type: unknown): string | undefined {
  return SQLITE_TYPES.get(type);
}

/** @throws DqliteError `MISUSE` if the column has a type of PostgreSQL or MySQL that cannot be mapped */
export function requireSupportedType(column: ColumnMetadata): void {
  const { type } = column;
  const advice = REPLACEMENTS.find(([types]) => typeof type === 'string' && types.test(type))?.[1];
  if (advice !== undefined) {
    throw columnError(column, `SQLite has no equivalent of the type '${String(type)}'; ${advice}`);
  }
}

export function columnError(column: ColumnMetadata, reason: string): DqliteError {
  const what = `The column ${column.entityMetadata.name}.${column.propertyPath}`;
  return new DqliteError('MISUSE', { what, reason });
}

/** Whether SQLite itself has a collation of this name. */
export function isSqliteCollation(name: string): boolean {
  return /^["']?(?:binary|nocase|rtrim)["']?$/i.test(name);
}

/** The closest collation that SQLite has, or undefined for its default, which compares bytes. */
export function sqliteCollation(column: {
  readonly type: unknown;
  readonly collation?: string | undefined;
}): string | undefined {
  const { type, collation = '' } = column;
  if (isSqliteCollation(collation)) return collation;
  return type === 'citext' || /_ci$/i.test(collation) ? 'NOCASE' : undefined;
}

/** Converts the values of a column. No function is called with null or undefined. */
export interface Codec {
  /** What TypeORM's driver for the original database does with a property's value before it is encoded. */
  prepare?(value: unknown): unknown;
  /** @returns an `InvalidValue` for a value that the column cannot hold */
  encode(value: unknown): unknown;
  /** Idempotent, because `save()` converts the values that it has read back twice. */
  decode(stored: unknown): unknown;
}
