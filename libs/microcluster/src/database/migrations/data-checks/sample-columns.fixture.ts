/** A column of each format, with values that an application could have saved in it. */
import { isDeepStrictEqual } from 'node:util';
import type { EntitySchemaColumnOptions } from 'typeorm';

const UUID = '123e4567-e89b-42d3-a456-426614174000';
const TEXTS = [
  ['12', '0', '-1.50', '12E3', '007', '+1', ' 1', '1.', '89490200001234567891', '9007199254740993'],
  [
    '0.1234567890123456789',
    'false',
    'true',
    'null',
    '',
    'plain',
    'a,b',
    '"a"',
    '{"a":1}',
    '["a"]',
    '[1]',
  ],
  [
    '2026-01-31',
    '2026-02-31',
    '2026-01-31 12:00:00.123',
    '2026-01-31 12:00:00.1234',
    '12:00:00',
    'now',
  ],
  [UUID, UUID.toUpperCase()],
].flat();

export const SAMPLE_COLUMNS = {
  text: { column: { type: 'text' }, values: TEXTS },
  uuid: { column: { type: 'uuid' }, values: [UUID] },
  integer: { column: { type: Number }, values: [0, 1, 2, -12, 1_700_000_000] },
  bigint: { column: { type: 'bigint' }, values: [1, '9007199254740993'] },
  number: { column: { type: 'real' }, values: [1, 1.5, 0.1 + 0.2, 1.239, 1e21, 1e-7] },
  'decimal(2)': { column: { type: 'dec', precision: 10, scale: 2 }, values: ['1.50', '2.00'] },
  boolean: { column: { type: Boolean }, values: [true, false] },
  date: { column: { type: 'date' }, values: ['2026-01-31'] },
  time: { column: { type: 'time' }, values: ['12:00:00'] },
  datetime: { column: { type: Date }, values: [new Date('2026-01-31T12:00:00.123Z')] },
  blob: { column: { type: 'blob' }, values: [Buffer.from('12'), Buffer.from([255])] },
  json: { column: { type: 'json' }, values: [{ a: 1 }, ['a'], 'a', 12, 0.1 + 0.2, true] },
  'simple-json': {
    column: { type: 'simple-json' },
    values: [{ a: 1 }, ['a', 'b'], '12', 12, false],
  },
  'simple-array': { column: { type: 'simple-array' }, values: [['a'], ['1'], ['a', 'b'], []] },
  'text[]': { column: { type: 'text', array: true }, values: [['a', 'b'], ['1'], []] },
  'integer[]': { column: { type: 'int', array: true }, values: [[1, 2], []] },
} satisfies Record<string, { column: EntitySchemaColumnOptions; values: unknown[] }>;

/** Whether a person would call both the same value, such as 12 and '12', or 'a' and ['a']. */
export function hasSameMeaning(before: unknown, after: unknown): boolean {
  const spellings = spellingsOf(after);
  return (
    isDeepStrictEqual(before, after) || spellingsOf(before).some((it) => spellings.includes(it))
  );
}

function spellingsOf(value: unknown): string[] {
  if (value === null || value === undefined || Buffer.isBuffer(value)) return [];
  if (value instanceof Date) {
    const text = value.toISOString().replace('T', ' ').slice(0, -1);
    return [text, text.replace(' 00:00:00.000', '')];
  }
  if (typeof value === 'boolean') return [String(value), String(Number(value))];
  if (Array.isArray(value) && value.length < 2)
    return [JSON.stringify(value), ...spellingsOf(value[0] ?? '')];
  if (typeof value === 'object') return [JSON.stringify(value)];
  const text = String(value);
  const isDecimal = /^-?\d+\.\d+(?:e[+-]\d+)?$/.test(text) && text.length < 16;
  return [text, JSON.stringify(text), ...(isDecimal ? [String(Number(text))] : [])];
}
