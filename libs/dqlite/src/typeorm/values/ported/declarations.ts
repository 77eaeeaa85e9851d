/** Determines how PostgreSQL or MySQL would declare a column, and which conversion belongs to that type. */
import type { EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DateUtils } from '../../compat/utilities.js';
import { arrayCodec } from '../arrays.js';
import { InvalidValue } from '../parameters.js';
import { jsonType } from './json.js';
import { booleanType, decimalType, floatType, integerType, yearType } from '../numbers.js';
import {
  bytesType,
  enumType,
  ipAddressType,
  macAddressType,
  textType,
  uuidType,
} from './strings.js';
import { dateType, timestampType, timeType } from '../times.js';
import {
  checked,
  type Declaration,
  needs,
  type PortedFrom,
  type ValueType,
  valueType,
} from '../value-type.js';
import { serializesItself } from '../codecs.js';
import type { DeclaredColumn } from '../value-rules.js';
import { warnAboutIgnored } from '../../warn-once.js';
import { correctEntity } from './functions.js';

type Conversion = (column: Declaration) => ValueType;

/** The conversion of each type, followed by the synonyms of the type. */
const TYPES: Readonly<Record<string, readonly [Conversion, ...unknown[]]>> = {
  tinyint: [integerType],
  smallint: [integerType, 'int2'],
  mediumint: [integerType],
  integer: [integerType, Number, 'int', 'int4'],
  bigint: [integerType, 'int8'],
  year: [yearType],
  boolean: [booleanType, Boolean, 'bool'],
  decimal: [decimalType, 'numeric', 'dec', 'fixed'],
  float: [floatType, 'float4'],
  double: [floatType, 'double precision', 'float8'],
  date: [dateType],
  datetime: [timestampType, Date],
  timestamp: [timestampType, 'timestamp without time zone'],
  timestamptz: [timestampType, 'timestamp with time zone'],
  time: [timeType, 'time without time zone'],
  timetz: [timeType, 'time with time zone'],
  char: [textType, 'character', 'nchar', 'national char'],
  varchar: [textType, String, 'character varying', 'nvarchar', 'national varchar'],
  text: [textType, 'tinytext', 'mediumtext', 'longtext', 'citext', 'xml'],
  binary: [bytesType],
  blob: [bytesType, Buffer, 'bytea', 'varbinary', 'tinyblob', 'mediumblob', 'longblob'],
  enum: [enumType, 'simple-enum', 'set'],
  uuid: [uuidType],
  inet: [ipAddressType, 'inet4', 'inet6'],
  cidr: [ipAddressType],
  macaddr: [macAddressType],
  macaddr8: [macAddressType],
  json: [jsonType],
  jsonb: [jsonType],
};

/** The length of a MySQL column that declares none. */
const MYSQL_LENGTHS: readonly (readonly [types: RegExp, length: number])[] = [
  [/^(?:varchar|varbinary|tinytext|tinyblob)$/, 255],
  [/^(?:text|blob)$/, 65_535],
  [/^medium(?:text|blob)$/, 16_777_215],
];

/** The name of the column's type in {@link TYPES}. */
export function typeName(column: DeclaredColumn, database: PortedFrom): string | undefined {
  const { type, precision, scale } = column;
  if (type === 'real') return database === 'postgres' ? 'float' : 'double';
  if (type === 'float' && scale === undefined) {
    // The precision of a float counts bits.
    return (precision ?? (database === 'postgres' ? 53 : 24)) > 24 ? 'double' : 'float';
  }
  return Object.keys(TYPES).find((name) => name === type || TYPES[name]?.includes(type));
}

/** @returns undefined for a type that TypeORM converts in the same way on every database, such as `simple-json` */
export function createValueType(
  column: ColumnMetadata,
  database: PortedFrom,
): ValueType | undefined {
  // The type of such a column is that of its SQL, and TypeORM only guesses it from the property.
  const isGuessed =
    (column.entityMetadata.tableType === 'view' || column.isVirtualProperty) &&
    (column.type === Number || column.type === String);
  if (isGuessed || (column.isArray && serializesItself(column))) return undefined;
  const name = typeName(column, database);
  const type = name === undefined ? undefined : TYPES[name]?.[0](declare(column, database, name));
  if (type === undefined) return undefined;
  if (column.isArray) return arrayType(column, type);
  return { ...type, prepare: (value) => prepare(value, column, type.declaration) };
}

function declare(column: ColumnMetadata, database: PortedFrom, type: string): Declaration {
  const isMysql = database === 'mysql';
  const precision = column.precision ?? (isMysql ? mysqlPrecision(column, type) : undefined);
  // TypeORM ignores a scale without a precision.
  const scale = typeof column.precision === 'number' ? column.scale : undefined;
  return {
    database,
    name: `${column.entityMetadata.name}.${column.propertyPath}`,
    type,
    length: column.length ? Number(column.length) : defaultLength(column, database, type),
    precision,
    scale: type === 'decimal' && precision !== undefined ? (scale ?? 0) : scale,
    unsigned: isMysql && column.unsigned,
    members: column.enum,
  };
}

function mysqlPrecision(column: ColumnMetadata, type: string): number {
  if (type === 'decimal') return 10;
  return column.isCreateDate || column.isUpdateDate || column.isDeleteDate ? 6 : 0;
}

function defaultLength(
  column: ColumnMetadata,
  database: PortedFrom,
  type: string,
): number | undefined {
  if (type === 'char' || type === 'binary') return 1;
  if (database !== 'mysql') return undefined;
  // TypeORM gives this length to a generated UUID, and to a column that refers to any UUID.
  if (column.generationStrategy === 'uuid' || column.referencedColumn?.type === 'uuid') return 36;
  const name = type === 'varchar' || typeof column.type !== 'string' ? type : column.type;
  return MYSQL_LENGTHS.find(([types]) => types.test(name))?.[1];
}

/** What `preparePersistentValue()` of TypeORM's driver for the database does with the value of a property. */
function prepare(value: unknown, column: ColumnMetadata, { database, type }: Declaration): unknown {
  if (column.type === Boolean) return value === true;
  if (column.type === Number && database === 'mysql' && !Number.isNaN(Number(value))) {
    return Number.parseInt(String(value), 10);
  }
  if (type === 'json' || type === 'jsonb') return JSON.stringify(value);
  if (value instanceof Date) {
    if (type === 'date') return DateUtils.mixedDateToDateString(value, { utc: column.utc });
    return column.type === 'time' ? DateUtils.mixedDateToTimeString(value) : value;
  }
  const isTimestamp = TYPES[type]?.[0] === timestampType;
  return isTimestamp && typeof value === 'string' ? DateUtils.mixedDateToDate(value) : value;
}

/** The elements have the same form in JSON as without `portedFrom`. */
function arrayType(column: ColumnMetadata, element: ValueType): ValueType {
  const { declaration } = element;
  const { type, members } = declaration;
  const toJson = (stored: unknown): unknown => {
    if (stored instanceof InvalidValue) return stored;
    if (stored instanceof Uint8Array) return Buffer.from(stored).toString('hex');
    if (stored === Infinity || stored === -Infinity) return needs(declaration, 'finite numbers');
    if (String(stored).includes('\0')) return needs(declaration, 'text without NUL characters');
    if (type === 'boolean') return stored === 1;
    return type === 'bigint' ? String(stored) : stored;
  };
  const decode = (json: unknown): unknown => {
    if (type === 'blob') return Buffer.from(String(json), 'hex');
    // PostgreSQL's driver returns the elements of a decimal array as numbers.
    if (type === 'decimal') return json;
    return column.type !== 'set' && type === 'enum'
      ? element.decode(json)
      : element.driverValue(json);
  };
  const stored = arrayCodec(column, { encode: (it) => toJson(element.encode(it)), decode });
  const compared = arrayCodec(column, {
    encode: (it) => toJson(element.operand(it, true)),
    decode,
  });
  const array = { ...declaration, type: 'array', members: undefined, element: { type, members } };
  return valueType(array, {
    ...stored,
    operand: column.type === 'set' ? stored.encode : compared.encode,
    driverValue:
      type === 'enum' ? (it) => membersText(stored.decode(it), declaration) : stored.decode,
    ...(column.type !== 'set' && arraySql(element)),
    isUnordered: true,
  });
}

/** A computed array is accepted if each element already has its stored form. */
function arraySql({ declaration, encodeSql }: ValueType): Pick<ValueType, 'encodeSql'> {
  const { type } = declaration;
  const element = encodeSql?.({ value: 'atom', previous: 'NULL', literals: [] });
  if (element === undefined || type === 'blob') return {};
  const stored = type === 'bigint' ? 'CAST(CAST(atom AS integer) AS text)' : element;
  const isNumber = type !== 'bigint' && /int|decimal|float|double/.test(type);
  const types = type === 'boolean' ? "'true', 'false'" : isNumber ? "'integer', 'real'" : "'text'";
  const form = type === 'boolean' ? 'true or false' : isNumber ? 'numbers' : 'strings';
  const invalid = needs(declaration, `a JSON array of ${type} values, written as ${form}`);
  return {
    encodeSql({ value }) {
      const others = `SELECT 1 FROM json_tree(${value}) WHERE type NOT IN ('array', 'null') AND (type NOT IN (${types}) OR atom IS NOT ${stored})`;
      const isValid = `json_valid(${value}) AND json_type(${value}) = 'array' AND NOT EXISTS (${others})`;
      return checked(isValid, `json(${value})`, invalid);
    },
  };
}

/** The drivers do not parse a set or an array of an enum. */
function membersText(value: unknown, column: Declaration): string {
  if (column.database === 'mysql') return String(value);
  if (Array.isArray(value)) return `{${value.map((it) => membersText(it, column)).join(',')}}`;
  if (value === null) return 'NULL';
  const text = String(value);
  return /^(?:null)?$|[\s{},"\\]/i.test(text) ? `"${text.replaceAll(/["\\]/g, '\\$&')}"` : text;
}

/** Gives the options of an entity the meaning that they have in the original database. */
export function adaptEntity(entity: EntityMetadata, database: PortedFrom): void {
  if (database === 'postgres') warnAboutPostgresOptions(entity);
  correctEntity(entity, database);
  for (const column of entity.columns) adaptColumn(column, database);
}

function adaptColumn(column: ColumnMetadata, database: PortedFrom): void {
  const type = typeName(column, database) ?? String(column.type);
  // Drop the option on other types, as the original database does. On SQLite, TypeORM would declare the column as text.
  if (type !== 'enum') delete column.enum;
  if (database === 'mysql' && /^(?:char|varchar|text|uuid|enum|simple-\w+)$/.test(type)) {
    column.collation ??= column.charset === 'binary' ? 'binary' : 'utf8mb4_0900_ai_ci';
  }
}

function warnAboutPostgresOptions(entity: EntityMetadata): void {
  const { name, tableMetadataArgs, uniques } = entity;
  if (tableMetadataArgs.materialized) {
    warnAboutIgnored(
      `The option 'materialized' of the view ${name}`,
      'SQLite computes a view for each query; store the rows in a table if they must not change',
    );
  }
  for (const { columns } of uniques.filter(({ deferrable }) => deferrable)) {
    warnAboutIgnored(
      `The option 'deferrable' of the unique constraint ${name}(${columns.map((it) => it.propertyPath).join(', ')})`,
      'SQLite checks the constraint at once, after each row',
    );
  }
}
