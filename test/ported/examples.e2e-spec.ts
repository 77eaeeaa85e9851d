/** Calls that gave ported applications other results. The real servers provide the expected values. */
import { describe, expect, it } from 'vitest';
import { CALLS } from './calls.fixture.js';
import { LEVEL, type Options, PRICE } from './columns.fixture.js';
import { comparisonsWith, show } from './comparison.fixture.js';
import type { Difference } from './differences.fixture.js';
import { SERVERS_ARE_INSTALLED } from './servers.fixture.js';
import type { Call, Tables } from './tables.fixture.js';
import { LEVELS, UUID } from './values.fixture.js';

/** An example that names a difference must show it, so that the manual lists no difference that is gone. */
type Example = [
  column: Options | Options['type'],
  rows: unknown[],
  call: Call,
  operands?: unknown[],
  difference?: Difference,
];

const { insert, rawColumn } = CALLS.storage;
const { find, fragment, equal } = CALLS.equality;
const { ascending, between, moreThan, lessThan, rawOperator, fragmentAtMost } = CALLS.order;
const { sum, rawSum, rawCount, increment, decrement, havingSum, havingCount } = CALLS.arithmetic;
const { like, iLike, deleteUnlike } = CALLS.patterns;
const { contains } = CALLS.arrays;

const where: Call = (t, sql, a) => t.where(sql, { a });
const query: Call = (t, sql, parameters) => t.source.query(sql, parameters);
const select: Call = (t, sql) => t.raw(sql);
const assign: Call = async (t, sql) => void (await t.items.updateAll({ v: () => sql }));
const decrementTwice: Call = (t, a) =>
  decrement(t, a)
    .then(() => decrement(t, a))
    .then(() => t.where('i.v >= 0.10'));
const isRejected: Call = (t, v) =>
  insert(t, v).then(
    () => false,
    () => true,
  );
const distinctOn: Call = (t) =>
  t.select().distinctOn(['i.n']).orderBy('i.n').addOrderBy('i.v', 'DESC').getManyAndCount();
const errorFields: Call = (t, v) =>
  t.items
    .insert({ id: 99, v })
    .catch((it) => [
      it.code,
      it.driverError.code,
      it.errno,
      typeof it.detail,
      typeof it.constraint,
    ]);
const insertKey: Call = (t, id) =>
  t.items.insert({ id }).catch((it) => [it.code, it.errno, it.table, it.column, it.sqlMessage]);
const copyKeys: Call = (t, columns) =>
  t
    .select()
    .insert()
    .into('item', columns)
    .valuesFromSelect(t.select().select('i.v'))
    .execute()
    .then(() => undefined);
const inLevel: Call = (t, level) => t.source.transaction(level, (manager) => manager.count('item'));
const catchInTransaction: Call = (t) =>
  t.source.transaction(async (manager) => {
    await manager.insert('item', { id: 99 });
    await manager.insert('item', { id: 99 }).catch(() => undefined);
  });
const orUpdate: Call = async (t, v, target) =>
  void (await t.items
    .createQueryBuilder()
    .insert()
    .values({ id: 99, v, n: 5 })
    .orUpdate(['n'], target)
    .execute());
const insertResult: Call = (t) =>
  t.notes.insert({ n: 1 }).then(({ raw }) => [raw.insertId, raw.affectedRows]);
const idAfterClear: Call = (t) => idAfter(t, () => t.notes.clear());
const idAfterConflict: Call = (t) =>
  idAfter(t, () => t.notes.insert({ n: 1 }).catch(() => undefined));

async function idAfter(t: Tables, action: () => Promise<unknown>): Promise<unknown> {
  await t.notes.insert({ n: 1 });
  await action();
  return (await t.notes.insert({ n: 2 })).identifiers;
}

const unique = (type: Options['type']): Options => ({ type, unique: true });
const array = (type: Options['type']): Options => ({ type, array: true });
const collated = (collation: string): Options => ({ type: 'varchar', collation });

const DAYS = ['2026-03-01', '2026-03-02', '2026-03-03'];
const MIDNIGHTS = DAYS.map((it) => new Date(it));
const INSTANTS = ['2026-03-01T08:00Z', '2026-03-01T20:00Z', '2026-03-02'].map((it) => new Date(it));
const NOON = '2026-03-01T12:00:00.000Z';
const WIDE: Options = { type: 'decimal', precision: 20, scale: 8 };

const timestamps = (type: Options['type']): Example[] => [
  [type, INSTANTS, moreThan, [NOON]],
  [type, INSTANTS, where, ['i.v > :a', NOON]],
  [type, INSTANTS, rawOperator, [NOON]],
  [type, INSTANTS, fragmentAtMost, ['2026-03-02']],
  [type, INSTANTS, lessThan, [new Date(8.64e15)]],
  [type, INSTANTS, CALLS.extremes.rawMax],
  [type, INSTANTS, rawColumn],
  [{ type, nullable: false }, [], isRejected, ['garbage']],
  [{ type, precision: 0 }, [], insert, [new Date('2026-03-01T08:00:00.700Z')]],
];

const COMMON: Example[] = [
  [PRICE, ['10.50', 3, 1.005, 2.999], ascending],
  [WIDE, [], insert, ['123456789012.12345678'], 'digits'],
  [PRICE, [0.1, 0.2], sum],
  [PRICE, [0.1, 0.2], rawSum],
  [PRICE, [0.3], decrementTwice, [0.1]],
  [PRICE, [10, 10.5], where, ['i.v / 4 >= 2.5']],
  [PRICE, [10], select, ['i.v / 4'], 'SQL text'],
  [PRICE, [10], assign, ['v * 15 / 100']],
  [PRICE, [10, 20], havingSum, ['5']],
  [PRICE, [], insert, [123456789]],
  [PRICE, [], insert, ['12,50']],
  ['bigint', [5], ascending],
  ['bigint', ['9007199254740993', 1], rawSum],
  ['bigint', ['9007199254740993'], rawColumn],
  ['bigint', ['9223372036854775807'], increment, [1]],
  ['int', [1], rawCount],
  ['int', [1, 2, 3], havingCount],
  ['int', [2, null, 1], ascending],
  ['int', [2, null, 1], CALLS.order.descending],
  ...[1.5, 'abc', '', 70000].map((it): Example => ['smallint', [], insert, [it]]),
  ...timestamps('timestamp'),
  ...timestamps(Date),
  ['date', DAYS, between, MIDNIGHTS.slice(0, 2)],
  ['date', MIDNIGHTS, find, [MIDNIGHTS[0]]],
  ['date', DAYS, CALLS.order.nested, MIDNIGHTS.slice(1)],
  ['date', [], insert, ['2026-02-31']],
  ['time', ['10:00', '9:30'], ascending],
  ['time', ['09:30:00'], find, ['09:30']],
  [LEVEL, LEVELS, ascending],
  [LEVEL, LEVELS, moreThan, ['low']],
  [LEVEL, LEVELS, find, ['x']],
  [{ type: 'enum', enum: [1, 2, 10] }, [10, 2, 1], ascending],
  [String, ['Abc', 'abc'], like, ['a%']],
  [String, ['Abc'], find, ['abc']],
  ...['é%', 'e%', 'мос%', 'a\\_b', '%\\%'].flatMap((pattern) =>
    [like, iLike].map((call): Example => [
      String,
      ['Émile', 'Москва', 'a_b', 'axb', '100%'],
      call,
      [pattern],
    ]),
  ),
  [String, ['keep_1', 'keeper'], deleteUnlike, ['keep\\_%']],
  [String, ['é_', 'É_', 'éx'], CALLS.patterns.likeInBrackets, ['é\\_']],
  [String, ['ÉMILE'], where, ['LOWER(i.v) = :a', 'émile'], 'SQL text'],
  [String, [], insert, [true]],
  [{ type: 'varchar', length: 3 }, [], insert, ['abcdef']],
  [{ type: 'char', length: 4 }, [], insert, ['ab']],
  ...['true', 'false', 1].map((it): Example => ['boolean', [], insert, [it]]),
  ['boolean', [true], rawColumn],
  [unique(String), ['Abc'], insert, ['abc']],
  [unique(String), ['a'], errorFields, ['a']],
  [{ type: 'int', nullable: false }, [], insert, [null]],
  ...[undefined, null].map((id): Example => ['int', [], insertKey, [id]]),
  ['int', [7, null], copyKeys, [['id']]],
  ['int', [7], copyKeys, [['n']]],
  ['int', [1], inLevel, ['READ COMMITTED']],
  ['int', [1], inLevel, ['REPEATABLE READ']],
  ['int', [1, 2], CALLS.limits.pageWithJoin, [-1, 0]],
  ['timestamp', MIDNIGHTS, where, ['i.v <= (SELECT s.day FROM sample s)']],
  ['timestamp', INSTANTS, where, ["DATE(i.v) = '2026-03-01'"]],
  [{ type: 'timestamp', precision: 0 }, [null], assign, ['(SELECT s.moment FROM sample s)']],
  [String, [null], assign, ['(SELECT s.price FROM sample s)']],
  ['int', [], idAfterClear],
  ['int', [], idAfterConflict, [], 'generated ids'],
];

const POSTGRES: Example[] = [
  ...timestamps('timestamptz'),
  ['numeric', [], insert, ['10.50'], 'trailing zeros'],
  ['int', [1], select, ['i.v / 0'], 'SQL text'],
  ['date', [NOON], find, ['2026-03-01']],
  [array('text'), [['a', null]], contains, [[null]]],
  [array('text'), [[], ['a']], where, ["i.v = '{}'"]],
  [array('text'), [['a']], rawColumn],
  [array('int'), [[10], [9]], ascending, [], 'unsupported operations'],
  [array('uuid'), [[UUID]], contains, [[UUID.toUpperCase()]]],
  ['jsonb', [{ bb: 1, a: 2 }], rawColumn],
  ['jsonb', [{ a: 1, b: 2 }], fragment, ['{"b":2,"a":1}']],
  ['jsonb', [{ a: 1 }], equal, [{ a: 1 }]],
  [unique('jsonb'), [{ a: 1, b: 2 }], insert, [{ b: 2, a: 1 }]],
  ['jsonb', [{ n: 5 }], where, ["i.v ->> 'n' = :a", '5'], 'SQL text'],
  ['jsonb', [{ n: true }], where, ["i.v ->> 'n' = 'true'"], 'SQL text'],
  ['jsonb', [{ n: 5 }], CALLS.documents.jsonContains, [{ n: 5 }], 'unsupported operations'],
  ['jsonb', [{ n: 5 }], assign, [`v || '{"a": 1}'`], 'unchecked expressions'],
  ['int', [1, 2], CALLS.limits.take, [1.5], 'unsupported operations'],
  ['uuid', [UUID], find, [UUID.toUpperCase()]],
  ['uuid', [UUID.toUpperCase(), '12345678123446788234567812345678'], ascending],
  ['uuid', [], insert, ['nope']],
  [unique('uuid'), [UUID], insert, [UUID.toUpperCase()]],
  [unique('citext'), ['Émile'], insert, ['émile'], 'case folding'],
  [collated('en-x-icu'), ['A', 'a1', 'b', 'é', 'Z'], ascending, [], 'text order'],
  ['boolean', [true, false], find, ['true']],
  ['boolean', [true, false], fragment, ['false']],
  [collated('C'), ['Éa', 'éA'], iLike, ['éa']],
  ['int', [1], havingSum, [1.5]],
  ['real', [1e-7], CALLS.arithmetic.average, [], 'float arithmetic'],
  ['numeric', [64.833, 1.005, -67.072], sum],
  ['numeric', [1, '0.0000000001'], sum],
  ['time', [null], assign, ["coalesce(v, '09:30:00.25')"]],
  ['bool', [], insert, ['false']],
  ['inet', ['10.0.0.1', '9.0.0.1'], ascending, [], 'unsupported operations'],
  ['int', [1, 3, 2], distinctOn, [], 'unsupported operations'],
  ['int', [2, 1], query, ['SELECT id FROM item WHERE v = $2 AND id = $1', [1, 2]]],
  ['int', [1], query, ['UPDATE item SET v = 2'], 'SQL text'],
  ['int', [1], query, ['UPDATE item SET v = 2 RETURNING id'], 'SQL text'],
  ['int', [], catchInTransaction, [], 'caught errors'],
];

const MYSQL: Example[] = [
  ...timestamps('datetime'),
  [{ ...WIDE, type: 'dec' }, [], insert, ['123456789012.12345678'], 'digits'],
  [{ type: 'bigint', unsigned: true }, [], insert, ['18446744073709551615'], 'digits'],
  [{ type: 'int', unsigned: true }, [0], decrement, [1]],
  ['int', [7], where, ['i.v / 2 = 3.5'], 'SQL text'],
  [String, ['A', 'a1', 'b', 'é', 'Z'], ascending, [], 'text order'],
  [String, ['é'], find, ['e'], 'case folding'],
  [collated('utf8mb4_bin'), ['Abc'], like, ['a%']],
  [collated('utf8mb4_general_ci'), ['a'], find, ['a '], 'MySQL text comparison'],
  [{ ...unique(String), name: 'other_name' }, ['a'], orUpdate, ['a', ['v']]],
  [unique(String), ['a'], orUpdate, ['a']],
  ['date', [], insert, [NOON]],
  ['date', [], insert, ['2026-03-01 23:59:59.6']],
  ['datetime', INSTANTS, CALLS.order.deleteBelow, [NOON]],
  ['bigint', ['9007199254740993'], assign, ['v * 1.5'], 'digits'],
  [{ ...PRICE, type: 'double' }, [0.3], decrementTwice, [0.1]],
  [{ ...PRICE, type: 'double' }, [0.1, 0.2], sum],
  [{ type: 'double', unsigned: true }, [0], decrement, [1]],
  [{ type: 'time', precision: 6 }, ['09:30:00.123456'], assign, ["coalesce(v, '10:00')"]],
  [String, ['a'], assign, ['upper(v)']],
  [String, ['a'], assign, ["v || 'b'"], 'SQL text'],
  ['json', [{ bb: { d: 1 } }], assign, ["JSON_SET(v, '$.a', 1.5, '$.bb.c', 'é')"]],
  ['int', [], insertResult],
  ['int', [1], query, ['UPDATE item SET v = 2'], 'SQL text'],
  ['int', [1, 2], query, ['SELECT v FROM item WHERE v IN (?)', [[1, 2]]], 'SQL text'],
];

describe.skipIf(!SERVERS_ARE_INSTALLED).each([
  ['postgres', POSTGRES],
  ['mysql', MYSQL],
] as const)('ported from %s', (server, own) => {
  const open = comparisonsWith(server, 'UTC');

  for (const [column, rows, call, operands = [], difference] of [...COMMON, ...own]) {
    it(`${call.name} ${show(operands)} on ${show(column)}`, async () => {
      await using comparison = await open(
        typeof column === 'object' ? column : { type: column },
        false,
      );
      const mismatches = await comparison.run(rows, { name: call.name, call, operands });
      expect(mismatches.length > 0, show(mismatches)).toBe(difference !== undefined);
    });
  }

  it('rejects a column type that it cannot reproduce', async () => {
    await expect(open({ type: 'money' }, false)).rejects.toMatchObject({ code: 'MISUSE' });
  });
});
