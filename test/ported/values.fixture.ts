/** Values for each kind of column, in the spellings in which they arrive from code, JSON and query strings. */
import * as fc from 'fast-check';

export interface Values {
  /** We must accept these wherever the real database does. */
  readonly usual: readonly unknown[];
  /** Generates more usual values. */
  readonly random?: fc.Arbitrary<unknown>;
  /** Rare spellings and garbage. We may reject these even if the real database makes sense of them. */
  readonly unusual: readonly unknown[];
}

export const UUID = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
const GARBAGE = ['', 'abc'];

export function integers(bits: number, unsigned = false): Values {
  const min = unsigned ? 0n : -(2n ** BigInt(bits - 1));
  const max = min + 2n ** BigInt(bits) - 1n;
  const limits = [min, max, min - 1n, max + 1n].map((it) => (bits > 32 ? String(it) : Number(it)));
  return {
    usual: [0, 1, 2, 9, 10, -1, '7', '10', '007', 5n, '9007199254740993', ...limits],
    unusual: [...GARBAGE, 1.5, 2.5, -0.5, '1.5', '2.0', ' 7 ', '+7', '1e1', '7x', true, NaN, 1e21],
  };
}

export const YEARS: Values = {
  usual: [0, 1901, 2026, '2026', 2155],
  unusual: [...GARBAGE, '0', 26, '99', 1900, 2156],
};

export const DECIMALS: Values = {
  usual: [
    0,
    3,
    10,
    '9',
    0.1,
    0.2,
    '0.30',
    '10.50',
    1.005,
    '2.999',
    -1.005,
    '-0.001',
    999.99,
    999.995,
    0.1 + 0.2,
  ],
  random: fc.integer({ min: -99_999, max: 99_999 }).map((it) => it / 1000),
  unusual: [
    ...GARBAGE,
    '12,50',
    '.5',
    '5.',
    ' 3 ',
    '1e2',
    1e-7,
    1e21,
    true,
    NaN,
    '123456789012.12345678',
  ],
};

export const FLOATS: Values = {
  usual: [0, 3, 10, '9', 0.5, '-2.25', 0.1, 52.520008, 1e10, 1e-7],
  unusual: [...GARBAGE, '12,50', '1e2', 1e39, true, NaN, Infinity],
};

export const BOOLEANS: Values = {
  usual: [true, false, 1, 0, '1', '0'],
  unusual: [...GARBAGE, 'true', 'false', 'TRUE', 't', 'no', 'on', 2],
};

export const TEXTS: Values = {
  usual: [
    ...GARBAGE,
    'Abc',
    'ABC',
    'abc ',
    'abcdef',
    'Z',
    'a_c',
    '10%',
    'a\\c',
    "it's",
    '007',
    '7',
    'Émile',
    'émile',
    'emile',
    'Юг',
    '😀😀😀',
    ':a ?',
  ],
  random: fc.string({ unit: fc.constantFrom(...'aAbéÉ%_*?[]^-\n'), maxLength: 3 }),
  unusual: [7, 1.5, true, 'a\0b', 'abc     ', { a: 1 }],
};

/** No documented difference applies to these, so their order and uniqueness must be exact. */
export const WORDS: Values = {
  usual: ['abc', 'ABC', 'Abd', 'b', 'Z', 'a1', '10', '9'],
  unusual: [''],
};

export const LISTED_PATTERNS = [
  'a%',
  '%C',
  '%b%',
  'a_c',
  'a\\_c',
  '%\\%',
  '%\\\\%',
  'é%',
  'E%',
  'ю_',
  '___',
  '%1%',
  'abc',
  'LOW',
];
export const PATTERNS = fc.oneof(
  fc.constantFrom(...LISTED_PATTERNS),
  fc.string({ unit: fc.constantFrom(...'aAé%%%_*?[]^-', '\\%', '\\_', '\\a'), maxLength: 3 }),
);

export const LIMITS = fc.constantFrom(
  0,
  1,
  2,
  3,
  '2',
  100,
  2 ** 53,
  -1,
  '-1',
  -5,
  1.5,
  1e21,
  Infinity,
);

export const UUIDS: Values = {
  usual: [UUID, UUID.toUpperCase(), `B${UUID.slice(1)}`, '12345678-1234-4678-8234-567812345678'],
  unusual: [...GARBAGE, '12345678123446788234567812345678', `{${UUID}}`, ` ${UUID}`, 7],
};

const DAYS = ['2026-03-01', '2026-03-02', '2024-02-29', '1969-12-31', '9999-12-31'];
const INSTANTS = [
  '2026-03-01T00:00:00.000Z',
  '2026-03-01T08:00:00.700Z',
  '2026-03-01T23:59:59.999Z',
  '2026-07-01T12:00:00Z',
  '2026-03-02T01:00:00+02:00',
];
const BAD_DATES = [
  ...GARBAGE,
  '2026-02-31',
  '2026-13-01',
  '2026-3-1',
  '03/01/2026',
  '20260301',
  '0000-00-00',
  'infinity',
  1772323200000,
  new Date(NaN),
  new Date(8.64e15),
];

export const DATES: Values = {
  usual: [
    ...DAYS,
    ...INSTANTS,
    ...INSTANTS.map((it) => new Date(it)),
    '2026-03-01 08:00:00',
    '2026-03-01T08:00',
  ],
  unusual: [
    ...BAD_DATES,
    '2026-03-01 08:00:00.700400',
    '2026-03-01 24:00:00',
    '2026-03-01 08:00:00+02',
  ],
};

export const TIMES: Values = {
  usual: [
    '09:30',
    '9:30',
    '09:30:00',
    '10:00:00',
    '00:00:00',
    '23:59:59',
    '09:30:00.5',
    '09:30:00.250',
    '24:00:00',
  ],
  unusual: [
    ...GARBAGE,
    '25:00:00',
    '100:00:00',
    '-01:00:00',
    '09:60',
    '9:30 PM',
    '0930',
    '09:30:00+02',
    new Date('2026-03-01T09:30:00Z'),
  ],
};

export const LEVELS = ['low', 'medium', 'high'];
export const MEMBERS: Values = { usual: LEVELS, unusual: [...GARBAGE, 'LOW', 1] };
export const SETS: Values = {
  usual: [[], ['low'], ['high', 'low'], ['low', 'low']],
  unusual: [...GARBAGE, 'low,high', ['LOW'], ['abc']],
};
export const NUMERIC_MEMBERS: Values = {
  usual: [1, 2, 10, '2', '10'],
  unusual: [...GARBAGE, 0, 3],
};

export const BYTES: Values = {
  usual: [[], [0], [1, 2], [255, 0, 1, 2], [97], [1, 2, 3, 4, 5]].map((it) => Buffer.from(it)),
  unusual: [...GARBAGE, '\\x01', new Uint8Array([1, 2]), 7],
};

export const DOCUMENTS: Values = {
  usual: [{}, { a: 2, bb: 1 }, { bb: 1, a: 2 }, { z: { y: [1.5, null], x: 'é"' }, aa: true }],
  unusual: [...GARBAGE, [], [1, 'a'], 5, true, '{"bb": 1, "a": 2}', { a: '\0' }],
};

export const ADDRESSES: Values = {
  usual: [
    '9.0.0.1',
    '10.0.0.1',
    '10.0.0.1/32',
    '10.0.0.0/8',
    '::1',
    '::ffff:127.0.0.1',
    '2001:DB8:0:0::1',
  ],
  unusual: [
    ...GARBAGE,
    '10.0.0.256',
    '10.0.0.1/8',
    '2001:db8::/32',
    '2001:db8::/16',
    '10.0.0.1, 9.0.0.1',
  ],
};

export const MAC_ADDRESSES: Values = {
  usual: ['08:00:2b:01:02:03', '08:00:2B:01:02:03', '08-00-2b-01-02-04'],
  unusual: [...GARBAGE, '08002b010203', '08:00:2b:01:02:03:04:05'],
};

export const LONG_MAC_ADDRESSES: Values = {
  usual: ['08:00:2b:01:02:03:04:05', '08-00-2B-01-02-03-04-06'],
  unusual: [...GARBAGE, ...MAC_ADDRESSES.usual],
};

export function arraysOf({ usual, unusual }: Values): Values {
  return {
    usual: [[], usual.slice(0, 2), ...usual.map((it) => [it])],
    random: fc.array(fc.constantFrom(...usual.slice(0, 5)), { maxLength: 3 }),
    unusual: [...GARBAGE, '{}', [usual[0], null], ...unusual.map((it) => [it])],
  };
}
