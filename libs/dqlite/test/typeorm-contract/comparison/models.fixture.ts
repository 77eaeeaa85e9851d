/** Generates the schema of the comparison: samples that belong to owners, with unusual names, keys and indexes. */
import * as fc from 'fast-check';
import { type DataSource, EntitySchema, type ObjectLiteral } from 'typeorm';
import type { ApplicationCode } from '../find-cache.fixture.js';
import { rarely } from '../find-one.fixture.js';

export type Generated<T> = T extends fc.Arbitrary<infer Value> ? Value : never;
export const keyOf = <T extends object>(choices: T) =>
  fc.constantFrom(...(Object.keys(choices) as (keyof T)[]));

export const DAY_MS = 86_400_000;
export const FIRST_DAY = Date.parse('2026-01-31T00:00:00Z');
/** Most times are early or late in their day, so that a range visits few of the day's rows. */
const TIMES = [
  '2026-01-31T00:00:00Z',
  '2026-01-31T00:10:00Z',
  '2026-01-31T00:10:00.250Z',
  '2026-01-31T00:10:01Z',
  '2026-01-31T00:20:00Z',
  '2026-01-31T23:59:59.999Z',
  '2026-02-01T00:00:00Z',
  '2026-02-01T23:50:00Z',
];
const LABELS = ['a', 'B', "it's", 'é', ':rank', '2026-01-31T00:10:00Z', '7', '?'];

/**
 * Tenants and devices start at 2. TypeORM writes numbers into the SQL, and SQLite plans a comparison with the literal 0
 * or 1 as that of a flag.
 */
export const TENANTS = [2, 3];

/** Rows are numbered. The first ones exist at the start, and operations also name the others. */
export const STORED_ROWS = 8;
export const ALL_ROWS = 14;

/** The columns of each kind of key, and their values in row `n`. */
const KEYS = {
  integer: { columns: { id: { type: 'integer' } }, of: (n: number) => ({ id: n + 1 }) },
  generated: {
    columns: { id: { type: 'integer', generated: 'increment' } },
    of: (n: number) => ({ id: n + 1 }),
  },
  date: {
    columns: { id: { type: Date } },
    of: (n: number) => ({ id: new Date(FIRST_DAY + n * 30_500) }),
  },
  buffer: {
    columns: { id: { type: 'blob' } },
    of: (n: number) => ({ id: Buffer.from([255 - (n % 256), n >> 8]) }),
  },
  composite: {
    columns: { id: { type: 'integer' }, part: { type: 'text' } },
    of: (n: number) => ({ id: n >> 1, part: 'ba'[n % 2] }),
  },
  series: {
    columns: { id: { type: 'integer' }, part: { type: Date } },
    of: (n: number) => ({ id: n % 2, part: new Date(FIRST_DAY + (n >> 1) * 60_000) }),
  },
};

const TRANSFORMERS = {
  seconds: { to: (it: Date) => Math.floor(+it / 1000), from: (it) => new Date(it * 1000) },
  milliseconds: { to: (it: Date) => +it, from: (it) => new Date(Number(it)) },
  iso: { to: (it: Date) => it.toISOString(), from: (it) => new Date(it) },
};

const INDEXES = {
  single: ['at'],
  composite: ['rank', 'at'],
  covering: ['rank', 'at', 'label'],
  leading: ['at', 'rank'],
  label: ['label'],
} as const;

const names = (...choices: string[]) => fc.constantFrom(...choices);
const named = (properties: string[], columns: string[]) =>
  fc.record({ property: names(...properties), column: rarely(names(...columns), 2) });

export const MODELS = fc.record({
  table: names('sample', 'Order', 'mesures_été', 'my samples', '記録', 'select'),
  alias: names('s', 'Sample', 'é', 'my_alias', 'group'),
  key: keyOf(KEYS),
  ownerKey: keyOf(KEYS),
  rank: named(['device', 'Rank', 'größe', '_n'], ['index', 'device no', 'DEVICE_ID', '数']),
  label: named(['label', 'libellé', 'values', 'a_b'], ['from', 'the label', 'Label', 'a-b']),
  at: named(['at', 'échéance', 'createdAt', '$at', '時刻'], ['when', 'due at', 'AT_', 'Été']),
  timeType: fc.constantFrom('datetime', 'datetime', Date, 'date'),
  transformer: rarely(keyOf(TRANSFORMERS), 3),
  /** The property of the object in which the time is embedded. */
  embedded: rarely(names('period', 'Période'), 4),
  /** How the property `copy` is computed from the time. */
  copy: rarely(names('virtualProperty', 'VIRTUAL', 'STORED'), 2),
  hasVersion: fc.boolean(),
  isLabelUnique: rarely(fc.constant(true), 5),
  onDelete: fc.constantFrom('CASCADE', 'SET NULL', 'NO ACTION'),
  isEager: rarely(fc.constant(true), 5),
  indexes: fc.uniqueArray(
    fc.record({ columns: keyOf(INDEXES), source: names('entity', 'SQL', 'descending SQL') }),
    { maxLength: 2, selector: (it) => it.columns },
  ),
  zone: names('UTC', 'Asia/Kolkata', 'America/Los_Angeles'),
});
export type Model = Generated<typeof MODELS>;
export type Field = 'rank' | 'label' | 'at' | 'copy' | 'id';

export const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** The path of a field's property. */
export function pathOf(model: Model, field: Field): string {
  if (field === 'id' || (field === 'copy' && model.copy)) return field;
  const { property } = model[field === 'copy' ? 'at' : field];
  const isEmbedded = model.embedded && field !== 'rank' && field !== 'label';
  return isEmbedded ? `${model.embedded}.${property}` : property;
}

/** An object that has `value` at the path of a field. */
export const withField = (model: Model, field: Field, value: unknown): ObjectLiteral =>
  pathOf(model, field)
    .split('.')
    .reduceRight<ObjectLiteral>((inner, name) => ({ [name]: inner }), value as ObjectLiteral);

export function columnOf(model: Model, field: Field): string {
  if (field === 'id' || (field === 'copy' && model.copy)) return field;
  const { property, column = property } = model[field === 'copy' ? 'at' : field];
  return column;
}

export const sampleKey = (model: Model, n: number): ObjectLiteral => KEYS[model.key].of(n);
export const ownerKey = (model: Model, n: number): ObjectLiteral => KEYS[model.ownerKey].of(n % 3);

/** The value that the application has for a field. Values of different `n` can be equal. */
export function valueOf(model: Model, field: Field, n: number): unknown {
  if (field === 'id') return sampleKey(model, n).id;
  if (field === 'rank') return 2 + (n % 3);
  if (field === 'label') return LABELS[n] ?? `label ${n}`;
  return timeValue(model, new Date(TIMES[n % TIMES.length]));
}

export const timeValue = (model: Model, time: Date): Date | string =>
  model.timeType === 'date' && !model.transformer ? time.toISOString().slice(0, 10) : time;

/** The value that the application passes to a fragment, to which TypeORM applies no transformer. */
export function parameterOf(model: Model, field: Field, n: number): unknown {
  const value = valueOf(model, field, n);
  const isTransformed = model.transformer && (field === 'at' || field === 'copy');
  return isTransformed ? TRANSFORMERS[model.transformer ?? 'iso'].to(value as Date) : value;
}

export function sampleOf(model: Model, n: number, variant = n): ObjectLiteral {
  return {
    ...sampleKey(model, n),
    tenant: TENANTS[n % 2],
    ...withField(model, 'rank', valueOf(model, 'rank', variant >> 1)),
    ...withField(model, 'label', valueOf(model, 'label', variant)),
    ...withField(model, 'at', n === 5 ? null : valueOf(model, 'at', variant)),
    owner: n === 6 ? null : ownerKey(model, variant),
  };
}

export function entitiesOf(model: Model, code: ApplicationCode): EntitySchema[] {
  const convert = (direction: 'to' | 'from') => (value) => {
    if (value === null || value === undefined) return value;
    code.call(`transformer.${direction}`, value);
    // TypeORM can apply `to` to its own result.
    if (direction === 'to' && !(value instanceof Date)) return value;
    return TRANSFORMERS[model.transformer ?? 'iso'][direction](value);
  };
  const time = {
    type: model.timeType,
    nullable: true,
    ...(model.transformer && { transformer: { to: convert('to'), from: convert('from') } }),
  };
  const timeSql = quote(columnOf(model, 'at'));
  const timeColumn = { [model.at.property]: { ...time, name: model.at.column } };
  const copy =
    model.copy === 'virtualProperty'
      ? { virtualProperty: true, query: (alias: string) => `SELECT ${alias}.${timeSql}` }
      : { generatedType: model.copy, asExpression: timeSql, insert: false, update: false };
  const keyColumns = (kind: Model['key']) =>
    Object.fromEntries(
      Object.entries(KEYS[kind].columns).map(([name, it]) => [name, { ...it, primary: true }]),
    );
  const sample = {
    name: 'Sample',
    tableName: model.table,
    columns: {
      ...keyColumns(model.key),
      tenant: { type: 'integer' },
      [model.rank.property]: { type: 'integer', name: model.rank.column, default: 1 },
      [model.label.property]: {
        type: 'text',
        name: model.label.column,
        unique: model.isLabelUnique,
      },
      ...(!model.embedded && timeColumn),
      ...(model.copy && { copy: { ...time, ...copy } }),
      ...(model.hasVersion && { version: { type: 'integer', version: true } }),
    },
    embeddeds: model.embedded && {
      [model.embedded]: {
        schema: new EntitySchema({ name: 'Period', columns: timeColumn as never }),
        prefix: false,
      },
    },
    relations: {
      owner: {
        type: 'many-to-one',
        target: 'Owner',
        inverseSide: 'samples',
        onDelete: model.onDelete,
        eager: model.isEager,
      },
      next: { type: 'many-to-one', target: 'Sample', onDelete: 'SET NULL' },
      readers: { type: 'many-to-many', target: 'Owner', joinTable: { name: 'reader' } },
    },
    indices: model.indexes
      .filter(({ source }) => source === 'entity')
      .map(({ columns }) => ({
        name: `by_${columns}`,
        columns: INDEXES[columns].map((it) => pathOf(model, it)),
      })),
  };
  const owner = {
    name: 'Owner',
    columns: { ...keyColumns(model.ownerKey), tenant: { type: 'integer' } },
    relations: { samples: { type: 'one-to-many', target: 'Sample', inverseSide: 'owner' } },
  };
  return [sample, owner].map((options) => new EntitySchema<ObjectLiteral>(options as never));
}

/** Creates the indexes that the entities do not declare, as a migration would, and inserts the first rows. */
export async function fill(db: DataSource, model: Model): Promise<void> {
  for (const { columns, source } of model.indexes.filter((it) => it.source !== 'entity')) {
    const order = source === 'SQL' ? '' : ' DESC';
    const list = INDEXES[columns].map((it) => quote(columnOf(model, it)) + order);
    await db.query(`CREATE INDEX by_${columns} ON ${quote(model.table)} (${list.join(', ')})`);
  }
  const owners = [0, 1, 2].map((n) => ({ ...ownerKey(model, n), tenant: TENANTS[n % 2] }));
  await db.manager.insert('Owner', owners);
  await db.manager.insert(
    'Sample',
    Array.from({ length: STORED_ROWS }, (_, n) => sampleOf(model, n)),
  );
}
