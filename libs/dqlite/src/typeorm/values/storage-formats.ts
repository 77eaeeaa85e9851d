/**
 * Names the format in which a column's values are stored, such as `simple-json`, `decimal(2)` or `integer[]`. Columns
 * of one SQL type can have different formats. Generated migrations contain these names, so none may change.
 */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { isBigint } from './column-types.js';
import { rulesOf } from './value-rules.js';
import { codecOf, isArrayColumn, valueTypeOf } from './codecs.js';

const IMPLIED_FORMATS: readonly (readonly [types: RegExp, format: string])[] = [
  [/ array$/, 'text[]'],
  [/big ?int|int8/, 'bigint'],
  [/int/, 'integer'],
  [/char|clob|text/, 'text'],
  [/^(?:real|floa|doub|dec|num)/, 'number'],
  [/^bool/, 'boolean'],
  [/^(?:datetime|timestamp)/, 'datetime'],
  [/^date/, 'date'],
  [/^time/, 'time'],
  [/^json/, 'json'],
  [/^blob/, 'blob'],
];
/** The types of `portedFrom` that store a value in one of its several spellings, or round it. */
const NORMALIZED_TYPES = /^(?:float|inet|cidr|macaddr8?)$/;

/** The usual format of a column that is declared with this SQL type. */
export function impliedFormat(type: string): string {
  // This is how `portedFrom` declares a decimal.
  const scale = /^real ?\(\d+, ?(\d+)\)$/i.exec(type)?.[1];
  if (scale !== undefined) return `decimal(${scale})`;
  return IMPLIED_FORMATS.find(([types]) => types.test(type.toLowerCase()))?.[1] ?? 'any';
}

/** The format after the column's transformer, which is unknown to us. */
export function storageFormat(column: ColumnMetadata): string {
  const { type, isArray } = column;
  if (type === 'simple-json' || type === 'simple-array') return type;
  if (type === 'simple-enum' && isArray) return 'simple-array';
  return isArrayColumn(column) ? `${elementFormat(column)}[]` : elementFormat(column);
}

function elementFormat(column: ColumnMetadata): string {
  const { dataSource } = column.entityMetadata;
  if (column.type === 'uuid') return 'uuid';
  if (column.type === 'set') return 'text';
  if (isBigint(column)) return 'bigint';
  const implied = impliedFormat(dataSource.driver.normalizeType({ type: column.type }));
  // Only a codec rounds a value to the scale when it reads it.
  const scale = (valueTypeOf(column)?.declaration ?? (codecOf(column) && column))?.scale;
  if (implied === 'number' && scale !== undefined && !column.isArray) return `decimal(${scale})`;
  const ported = rulesOf(dataSource).typeName?.(column) ?? '';
  return NORMALIZED_TYPES.test(ported) ? ported : implied;
}
