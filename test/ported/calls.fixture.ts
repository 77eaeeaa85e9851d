/** The calls that the differential test makes on every database. */
import {
  And,
  Any,
  ArrayContainedBy,
  ArrayContains,
  ArrayOverlap,
  Between,
  Brackets,
  Equal,
  ILike,
  In,
  IsNull,
  JsonContains,
  LessThan,
  LessThanOrEqual,
  Like,
  MoreThan,
  MoreThanOrEqual,
  Not,
  type ObjectLiteral,
  Or,
  Raw,
} from 'typeorm';
import type { Column } from './columns.fixture.js';
import { ASSIGNMENTS, FRAGMENTS } from './expressions.fixture.js';
import type { ServerType } from './servers.fixture.js';
import type { Call, Tables } from './tables.fixture.js';

const affected = async (write: Promise<{ affected?: number | null }>): Promise<unknown> =>
  (await write).affected;
const ignore = (): void => undefined;
const having = (t: Tables, sql: string, a: unknown): Promise<unknown> =>
  t.select().select('i.n', 'n').groupBy('i.n').having(sql, { a }).orderBy('i.n').getRawMany();
const ids = (rows: ObjectLiteral[]): unknown[] => rows.map((row) => row['id']);
const pets = (t: Tables): Promise<unknown> =>
  t.pets.find({ select: { v: true, n: true }, order: { n: 'ASC' } });

/** Each group of calls tests one aspect of a column. */
export const CALLS = {
  storage: {
    insert: (t, v) => t.items.insert({ id: 99, v }).then((it) => it.identifiers),
    insertDefault: (t) => t.items.insert([{ id: 98 }, { id: 99, v: null }]).then(ignore),
    insertOtherColumns: (t) =>
      t.select().insert().into('item', ['id']).values({ id: 99 }).execute().then(ignore),
    saveNew: (t, v) => t.items.save({ id: 99, v }).then((it) => it.v),
    save: (t, v) => t.items.save({ id: 1, v }).then(ignore),
    update: (t, v) => affected(t.items.update(1, { v })),
    upsert: (t, a, b) =>
      t.items
        .upsert(
          [
            { id: 1, v: a },
            { id: 99, v: b },
          ],
          ['id'],
        )
        .then(ignore),
    rawColumn: (t) => t.select().select('i.v', 'x').orderBy('i.id').getRawMany(),
    rawEntity: (t) => t.select().orderBy('i.id').getRawMany(),
    rawStar: (t) =>
      t
        .select()
        .select('i.*')
        .orderBy('i.id')
        .getRawMany()
        .then((rows) => rows.map((it) => it.v)),
    updateEmbedded: (t, w) => affected(t.wrappers.update(1, { inner: { w } })),
    isNull: (t) => t.find(Not(IsNull())),
  },
  expressions: ASSIGNMENTS,
  fragments: FRAGMENTS,
  equality: {
    find: (t, a) => t.find(a),
    equal: (t, a) => t.find(Equal(a)),
    not: (t, a) => t.find(Not(a)),
    in: (t, a, b) => t.find(In([a, b])),
    notIn: (t, a, b) => t.find(Not(In([a, b]))),
    any: (t, a, b) => t.find(Any([a, b])),
    or: (t, a) => t.find(Or(Equal(a), IsNull())),
    alternatives: (t, a, b) => t.items.countBy([{ v: a }, { v: b, n: 1 }]),
    related: (t, v) => t.items.existsBy({ parent: { v } }),
    fragment: (t, a) => t.where('i.v = :a', { a }),
    fragmentReversed: (t, a) => t.where(':a <> i.v', { a }),
    fragmentUnqualified: (t, a) => t.where('v != :a', { a }),
    fragmentIn: (t, a, b) => t.where('i.v IN (:...list)', { list: [a, b] }),
    brackets: (t, v) =>
      t
        .select()
        .where(new Brackets((it) => it.where({ v })))
        .getCount(),
    joinCondition: (t, a) => t.select().innerJoin('i.parent', 'p', 'p.v = :a', { a }).getCount(),
    subquery: (t, a) =>
      t
        .select()
        .where(
          (it) =>
            `i.id IN ${it.subQuery().select('s.id').from('item', 's').where('s.v = :a', { a }).getQuery()}`,
        )
        .getCount(),
    subqueryInParentheses: (t, a) =>
      t.where(
        `i.id IN (${t.select().subQuery().select('s.id').from('item', 's').where('s.v != :a').getQuery()})`,
        { a },
      ),
    embedded: (t, w) => t.wrappers.countBy({ inner: { w } }),
    fragmentEmbedded: (t, a) =>
      t.wrappers.createQueryBuilder('e').where('e.inner.w = :a', { a }).clone().getCount(),
    fragmentOnSubquery: (t, a) =>
      t.source
        .createQueryBuilder()
        .select('COUNT(*)', 'count')
        .from((it) => it.select('i.v', 'x').from('item', 'i'), 's')
        .where('s.x = :a', { a })
        .getRawOne(),
    updateWhere: (t, a, b) => affected(t.items.update({ v: a }, { v: b })),
    delete: (t, a) => affected(t.items.delete({ v: Not(a) })),
    softDelete: (t, a, b) => affected(t.items.softDelete({ v: In([a, b]) })),
  },
  order: {
    lessThan: (t, a) => t.find(LessThan(a)),
    moreThan: (t, a) => t.find(MoreThan(a)),
    between: (t, a, b) => t.find(Between(a, b)),
    nested: (t, a, b) => t.find(Not(And(MoreThanOrEqual(a), LessThanOrEqual(b)))),
    rawOperator: (t, a) => t.find(Raw((v) => `${v} > :a`, { a })),
    fragmentAtMost: (t, a) => t.where('i.v <= :a', { a }),
    fragmentBetween: (t, a, b) => t.where('i.v NOT BETWEEN :a AND :b', { a, b }),
    deleteBelow: (t, a) =>
      affected(t.items.createQueryBuilder().delete().where('v < :a', { a }).execute()),
    ascending: (t) => t.items.find({ order: { v: 'ASC', id: 'ASC' } }),
    sorted: (t) => t.search({ direction: 'ASC' }),
    sortedPage: (t, a) => t.search({ condition: Not(a), direction: 'DESC', take: 3 }),
    descending: (t) => t.select().orderBy('i.v', 'DESC').addOrderBy('i.id').limit(3).getMany(),
    nullsFirst: (t) => t.select().orderBy('i.v', 'ASC', 'NULLS FIRST').addOrderBy('i.id').getMany(),
    byAlias: (t) =>
      t.select().addSelect('i.v', 'x').orderBy('x').addOrderBy('i.id').getMany().then(ids),
    page: (t) =>
      t.items
        .find({ relations: { children: true }, order: { v: 'DESC', id: 'ASC' }, skip: 1, take: 3 })
        .then(ids),
    pageByRelation: (t) =>
      t
        .select()
        .leftJoinAndSelect('i.parent', 'p')
        .orderBy('p.v')
        .addOrderBy('i.id')
        .take(3)
        .getManyAndCount(),
    byEmbedded: (t) => t.wrappers.find({ order: { inner: { w: 'DESC' }, id: 'ASC' } }),
    orderOfRelation: (t) =>
      t.items.find({
        relations: { children: true },
        order: { id: 'ASC', children: { v: 'ASC', id: 'ASC' } },
        relationLoadStrategy: 'query',
      }),
    groupBy: (t) => t.select().select('MIN(i.id)', 'x').groupBy('i.v').orderBy('x').getRawMany(),
  },
  limits: {
    take: (t, take) => t.search({ take }),
    takeAndSkip: (t, take, skip) => t.search({ take, skip }),
    pageWithJoin: (t, take, skip) =>
      t.items
        .findAndCount({ relations: { children: true }, order: { id: 'DESC' }, take, skip })
        .then(([rows, count]) => [ids(rows), count]),
    limitOverTake: (t, a, b) => t.select().orderBy('i.id').limit(a).take(b).getMany(),
    limitOfSubquery: (t, a) =>
      t.where('i.id IN (SELECT id FROM (SELECT id FROM item ORDER BY id LIMIT :a) s)', { a }),
    limitOfUpdate: (t, a) =>
      affected(
        t.items.createQueryBuilder().update({ n: 7 }).orderBy('id', 'DESC').limit(a).execute(),
      ),
  },
  extremes: {
    rawMax: (t) => t.raw('MAX(i.v)'),
    havingMin: (t, a) => having(t, 'MIN(i.v) >= :a', a),
  },
  arithmetic: {
    increment: (t, a) => affected(t.items.increment({ n: 0 }, 'v', a)),
    decrement: (t, a) => affected(t.items.decrement({ n: 0 }, 'v', a)),
    add: (t, a) => t.assign('v + :a', a),
    multiply: (t) => t.assign('v * 1.5'),
    sum: (t) => t.items.sum('v'),
    average: (t) => t.items.average('v'),
    minimum: (t) => t.items.minimum('v'),
    maximum: (t, a) => t.items.maximum('v', { v: Not(a) }),
    rawSum: (t) => t.raw('SUM(i.v)'),
    rawCount: (t) => t.raw('COUNT(i.v)'),
    havingSum: (t, a) => having(t, 'SUM(i.v) > :a', a),
    havingCount: (t) => having(t, 'COUNT(*) > :a', '1'),
  },
  patterns: {
    like: (t, a) => t.find(Like(a)),
    iLike: (t, a) => t.find(ILike(a)),
    nestedLike: (t, a, b) => t.find(Or(Like(a), Not(ILike(b)))),
    likeInBrackets: (t, a) =>
      t
        .select()
        .leftJoin('i.parent', 'p')
        .where(new Brackets((it) => it.where({ v: Like(a) }).orWhere({ parent: { v: ILike(a) } })))
        .getCount(),
    likeEmbedded: (t, a) => t.wrappers.countBy({ inner: { w: Like(a) } }),
    deleteUnlike: (t, a) => affected(t.items.delete({ v: Not(Like(a)) })),
  },
  arrays: {
    contains: (t, a) => t.find(ArrayContains(a)),
    containedBy: (t, a) => t.find(ArrayContainedBy(a)),
    noOverlap: (t, a) => t.find(Not(ArrayOverlap(a))),
  },
  documents: {
    equalDocument: (t, a) => t.find(Equal(a)),
    equalJsonText: (t, a) => t.where('i.v = :a', { a: JSON.stringify(a) }),
    jsonContains: (t, a) => t.find(JsonContains(a)),
  },
  keys: {
    unique: (t, a, b) => t.pets.insert([{ v: a }, { v: b }]).then(ignore),
    notNull: (t) => t.pets.insert({ n: null }).then(ignore),
    missingKey: (t) => t.owners.insert({ n: 1 }).then(ignore),
    nullKey: (t) => t.owners.insert({ v: null }).then(ignore),
    check: (t) => t.pets.insert({ n: -1 }).then(ignore),
    async upsertUnique(t, a, b) {
      await t.pets.insert({ v: a });
      await t.pets.upsert({ v: b, n: 1 }, ['v']);
      return pets(t);
    },
    async saveKey(t, a, b) {
      await t.owners.save({ v: a });
      await t.owners.save({ v: b, n: 1 });
      return t.owners.find({ order: { n: 'ASC' } });
    },
    async manyToOne(t, a, b) {
      await t.owners.insert({ v: a });
      await t.pets.insert({ owner: { v: b } });
      const found = await t.pets.findOne({
        where: { owner: { v: a } },
        relations: { owner: true },
      });
      return found?.['owner'];
    },
    async manyToMany(t, v) {
      await t.owners.insert({ v });
      await t.pets.save({ friends: await t.owners.find() });
      const [found] = await t.pets.find({
        relations: { friends: true },
        relationLoadStrategy: 'query',
      });
      const [withIds] = await t.pets.find({ loadRelationIds: true });
      return [found?.['friends'], withIds?.['friends']];
    },
    async pageOfKeys(t, v) {
      await t.owners.insert({ v });
      return t.owners.find({ relations: { pets: true }, take: 1 });
    },
    async deleteReferenced(t, v) {
      await t.owners.insert({ v });
      await t.pets.insert({ owner: { v } });
      await t.owners.remove(await t.owners.find());
    },
  },
} satisfies Record<string, Record<string, Call>>;

export type Aspect = keyof typeof CALLS;

export function aspectsOf({ traits }: Column, server: ServerType): Aspect[] {
  const applies: Record<Aspect, boolean> = {
    storage: true,
    expressions: true,
    fragments: traits.some((it) => it === 'time' || it === 'array' || it === 'document'),
    limits: traits.includes('key'),
    equality: !traits.includes('document'),
    order: !traits.includes('document'),
    extremes: traits.includes('number') || traits.includes('time'),
    arithmetic: traits.includes('number'),
    patterns: traits.includes('text'),
    arrays: traits.includes('array'),
    documents: traits.includes('document') && server === 'postgres',
    keys: traits.includes('key'),
  };
  return (Object.keys(applies) as Aspect[]).filter((aspect) => applies[aspect]);
}
