/** Adapts columns that were written for MySQL or SQLite to PostgreSQL. */
import type { ColumnType } from 'typeorm';
import type { ColumnMetadata } from './entity-tables.js';
import type { ServerType } from './server.js';

const REPLACEMENTS: readonly (readonly [RegExp, ColumnType])[] = [
  [/^datetime$/, 'timestamptz'],
  [/^(?:\w*blob|\w*binary|Buffer|Uint8Array)$/, 'bytea'],
  [/^(?:(?:tiny|medium|long)text|clob)$/, 'text'],
  [/^(?:nvarchar|national varchar|varying character)$/, 'varchar'],
  [/^(?:nchar|national char|native character)$/, 'char'],
  [/^(?:tinyint|year)$/, 'smallint'],
  [/^mediumint$/, 'integer'],
  [/^(?:unsigned big int|BigInt)$/, 'bigint'],
  [/^double$/, 'double precision'],
  [/^(?:dec|fixed)$/, 'numeric'],
  [/^inet[46]$/, 'inet'],
  [/^set$/, 'enum'],
];

const WIDER_TYPES: Readonly<Record<string, ColumnType>> = {
  smallint: 'integer',
  integer: 'bigint',
};

const DEFAULTS: readonly (readonly [RegExp, string])[] = [
  [/\s+on update .*/i, ''],
  [/^\(?(?:datetime\('now'\)|now\(\d\)|strftime\('%Y-%m-%d %H:%M:%f', 'now'\))\)?$/i, 'now()'],
  [/^\(?date\('now'\)\)?$/i, 'CURRENT_DATE'],
  [/^\(?uuid\(\)\)?$/i, 'gen_random_uuid()'],
];

/**
 * Changes the metadata of a PostgreSQL data source in place.
 *
 * @returns a description if the type has changed
 */
export function adaptColumn(
  column: ColumnMetadata,
  portedFrom: ServerType | undefined,
): string | undefined {
  const { driver } = column.entityMetadata.dataSource;
  const name = typeof column.type === 'function' ? column.type.name : column.type;
  let replacement = REPLACEMENTS.find(([pattern]) => pattern.test(name))?.[1];
  if (portedFrom === 'mysql' && name === 'float' && !column.precision) replacement = 'real';
  if (portedFrom !== 'postgres') {
    // Only PostgreSQL's `real` has single precision.
    if (name === 'real') replacement = 'double precision';
    if (column.unsigned) replacement ??= WIDER_TYPES[driver.normalizeType(column)];
  }
  column.type = replacement ?? column.type;
  if (name === 'set') column.isArray = true;

  const type = driver.normalizeType(column) as ColumnType;
  if (!driver.withLengthColumnTypes.includes(type)) column.length = '';
  if (!driver.withPrecisionColumnTypes.includes(type)) delete column.precision;
  if (!driver.withScaleColumnTypes.includes(type)) delete column.scale;
  if (/^(?:binary|nocase|rtrim)$|_(?:ci|cs|bin)$/i.test(column.collation ?? '')) {
    delete column.collation;
  }
  delete column.charset;
  if (column.asExpression) column.generatedType = 'STORED';
  const given = column.default;
  if (typeof given === 'function') {
    column.default = (): string =>
      DEFAULTS.reduce((sql, [pattern, text]) => sql.replace(pattern, text), String(given()));
  } else if (typeof given === 'boolean' && type === 'smallint') {
    column.default = Number(given);
  }
  const before = `${name}${column.unsigned ? ' unsigned' : ''}`;
  return replacement && `${before} becomes ${String(replacement)}${name === 'set' ? '[]' : ''}`;
}
