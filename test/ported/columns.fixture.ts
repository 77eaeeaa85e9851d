/** The columns that the differential test compares. */
import type { ColumnType, EntitySchemaColumnOptions, ValueTransformer } from 'typeorm';
import type { ServerType } from './servers.fixture.js';
import * as values from './values.fixture.js';

export type Options = EntitySchemaColumnOptions & { utc?: boolean };
/** Selects the calls that an application would make. With `key`, the column is also a primary, foreign and unique key. */
export type Trait = 'number' | 'text' | 'time' | 'array' | 'document' | 'key';
export interface Column {
  readonly options: Options;
  readonly values: values.Values;
  readonly traits: readonly Trait[];
}

function columns(of: values.Values, traits: Trait[], ...types: (ColumnType | Options)[]): Column[] {
  return types.map((type) => ({
    options: typeof type === 'object' ? type : { type },
    values: of,
    traits,
  }));
}

function arrays(of: values.Values, options: Options, ...traits: Trait[]): Column[] {
  return columns(values.arraysOf(of), ['array', ...traits], { ...options, array: true });
}

/** Shows the type of the value that a transformer receives. */
const typed: ValueTransformer = { to: (it: unknown) => it, from: (it: unknown) => [typeof it, it] };
/** Shows how often a transformer is applied. */
const doubled: ValueTransformer = {
  to: (it: unknown) => (typeof it === 'number' ? it * 2 : it),
  from: (it: unknown) => it,
};

export const PRICE: Options = { type: 'decimal', precision: 10, scale: 2 };
export const LEVEL: Options = { type: 'enum', enum: values.LEVELS };

const COMMON = [
  columns(values.integers(16), ['number'], 'smallint'),
  columns(
    values.integers(32),
    ['number'],
    Number,
    { type: 'integer', default: '5' },
    { type: 'int', transformer: doubled },
  ),
  columns(values.integers(64), ['number', 'key'], 'bigint'),
  columns(values.DECIMALS, ['number', 'key'], { type: 'numeric', precision: 5, scale: 2 }),
  columns(
    values.DECIMALS,
    ['number'],
    'decimal',
    { ...PRICE, default: 1.5 },
    { ...PRICE, transformer: typed },
    { type: 'decimal', precision: 20, scale: 8 },
  ),
  columns(values.FLOATS, ['number'], 'real', 'float', 'double precision'),
  columns(
    values.BOOLEANS,
    [],
    Boolean,
    { type: 'boolean', default: true },
    { type: 'bool', transformer: typed },
  ),
  columns(values.TEXTS, ['text', 'key'], String),
  columns(
    values.TEXTS,
    ['text'],
    'text',
    { type: 'varchar', length: 3, default: 'x' },
    { type: 'char', length: 5 },
  ),
  columns(values.UUIDS, ['key'], 'uuid'),
  columns(values.DATES, ['time', 'key'], 'date', Date),
  columns(
    values.DATES,
    ['time'],
    'timestamp',
    { type: 'timestamp', precision: 0, default: '2026-03-01 08:00:00' },
    { type: 'date', utc: true, default: '2026-03-01' },
  ),
  columns(values.TIMES, ['time'], 'time', { type: 'time', precision: 1, default: '9:30' }),
  columns(values.MEMBERS, ['text', 'key'], { ...LEVEL, enumName: 'level' }),
  columns(values.MEMBERS, [], { ...LEVEL, type: 'simple-enum', default: 'medium' }),
  columns(values.NUMERIC_MEMBERS, [], { type: 'enum', enum: [1, 2, 10] }),
  columns(values.DOCUMENTS, ['document'], 'json', 'simple-json'),
  columns(values.arraysOf(values.MEMBERS), ['document', 'text'], 'simple-array'),
];

const POSTGRES = [
  columns(values.integers(16), ['number'], 'int2'),
  columns(values.integers(32), ['number', 'key'], 'int4'),
  columns(values.integers(64), ['number'], { type: 'int8', transformer: typed }),
  columns(values.FLOATS, ['number'], 'float4', 'float8'),
  columns(values.TEXTS, ['text', 'key'], 'citext'),
  columns(values.WORDS, ['key'], { type: 'citext', default: 'a' }),
  columns(values.TEXTS, ['text'], 'character', { type: 'character varying', collation: 'C' }),
  columns(values.DATES, ['time'], 'timestamptz', 'timestamp without time zone', {
    type: 'timestamp with time zone',
    precision: 2,
    default: () => "'2026-07-01'",
  }),
  columns(values.TIMES, ['time'], 'timetz', 'time with time zone', 'time without time zone'),
  columns(values.BYTES, ['key'], 'bytea'),
  columns(values.DOCUMENTS, ['document'], { type: 'jsonb', default: { bb: 1, a: 2 } }),
  columns({ usual: ['<a>é</a>', '<b/>'], unusual: [''] }, ['document'], 'xml'),
  columns(values.ADDRESSES, [], 'inet', 'cidr'),
  columns(values.MAC_ADDRESSES, [], 'macaddr'),
  columns(values.LONG_MAC_ADDRESSES, [], 'macaddr8'),
  arrays(values.TEXTS, { type: 'text', default: '{}' }),
  arrays(values.TEXTS, { type: 'varchar', length: 3 }),
  arrays(values.integers(32), { type: 'int' }),
  arrays(values.integers(64), { type: 'bigint' }),
  arrays(values.DECIMALS, PRICE),
  arrays(values.BOOLEANS, { type: 'boolean' }),
  arrays(values.UUIDS, { type: 'uuid' }),
  arrays({ usual: ['low', 'a b'], unusual: ['abc'] }, { type: 'enum', enum: ['low', 'a b'] }),
  arrays(values.DATES, { type: 'date' }, 'time'),
  arrays(values.DATES, { type: 'timestamptz' }, 'time'),
];

const MYSQL = [
  columns(values.integers(8), ['number'], 'tinyint'),
  columns(values.integers(24), ['number'], 'mediumint'),
  columns(values.integers(32, true), ['number', 'key'], { type: 'int', unsigned: true }),
  columns(values.integers(64, true), ['number'], { type: 'bigint', unsigned: true }),
  columns(values.YEARS, [], 'year'),
  columns(
    values.DECIMALS,
    ['number'],
    { ...PRICE, type: 'dec', unsigned: true },
    { type: 'fixed', precision: 3 },
  ),
  columns(values.FLOATS, ['number'], 'double', { type: 'double', precision: 8, scale: 2 }),
  columns(values.TEXTS, ['text'], 'tinytext', 'mediumtext', 'longtext'),
  columns(values.WORDS, ['key'], 'nvarchar'),
  columns(
    values.TEXTS,
    ['text', 'key'],
    { type: 'varchar', collation: 'utf8mb4_bin' },
    { type: 'varchar', collation: 'utf8mb4_unicode_ci' },
  ),
  columns(values.DATES, ['time'], 'datetime', {
    type: 'datetime',
    precision: 6,
    default: '1970-01-01',
  }),
  columns(values.BYTES, [], 'blob', 'tinyblob', 'mediumblob', 'longblob', {
    type: 'binary',
    length: 4,
  }),
  columns(values.BYTES, ['key'], { type: 'varbinary', length: 4 }),
  columns(values.SETS, ['document', 'text'], { ...LEVEL, type: 'set' }),
];

export const COLUMNS: Record<ServerType, Column[]> = {
  postgres: [...COMMON, ...POSTGRES].flat(),
  mysql: [...COMMON, ...MYSQL].flat(),
};
