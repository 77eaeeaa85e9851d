/** Generates entities, rows and finds for the comparison of `findOne()` with TypeORM's own. */
import * as fc from 'fast-check';
import {
  EntitySchema,
  In,
  IsNull,
  MoreThan,
  Not,
  Raw,
  type ObjectLiteral,
  type SelectQueryBuilder,
} from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';

const ROWS = 6;
export const rarely = <T>(value: fc.Arbitrary<T>, oneIn = 8): fc.Arbitrary<T | undefined> =>
  fc.oneof(
    { arbitrary: fc.constant(undefined), weight: oneIn - 1 },
    { arbitrary: value, weight: 1 },
  );
const rareFlag = (oneIn?: number) => rarely(fc.constant(true), oneIn);

/** The columns of each kind of key, and their values in row `n`. The order of the keys differs from that of the rows. */
const KEYS = {
  integer: { columns: { id: { type: 'integer' } }, of: (n) => ({ id: (n * 5) % 7 }) },
  text: {
    columns: { id: { type: 'text', name: 'key', collation: 'NOCASE' } },
    of: (n) => ({ id: 'dBfaCe'[n] }),
  },
  blob: { columns: { id: { type: 'blob' } }, of: (n) => ({ id: Buffer.from([9 - n]) }) },
  composite: {
    columns: { id: { type: 'integer' }, part: { type: 'text' } },
    of: (n) => ({ id: 2 - (n % 2), part: 'ccbbaa'[n] }),
  },
};

const entity = fc.record({
  key: fc.constantFrom(...Object.keys(KEYS)),
  orderBy: rarely(fc.constantFrom({ rank: 'DESC' }, { label: 'ASC', id: 'DESC' }), 3),
  hasSoftDelete: rareFlag(3),
  computed: rarely(fc.constantFrom('jsonb', 'virtual'), 12),
  // The relation `next` leads to the next entity, whose relation `previous` leads back.
  relation: fc.constantFrom('many-to-one', 'many-to-one', 'one-to-one'),
  // Neither `rank` nor a part of a composite key is unique, so such a join can multiply rows.
  references: rarely(fc.constantFrom('rank', 'id'), 10),
  isEager: rareFlag(3),
  rows: fc.array(
    fc.record({
      rank: fc.constantFrom(null, 1, 1, 2),
      label: fc.constantFrom(null, 'a', 'A', 'B'),
      next: fc.option(fc.nat(ROWS - 1)),
      isDeleted: rareFlag(4),
    }),
    { minLength: ROWS, maxLength: ROWS },
  ),
});

export const MODELS = fc.tuple(entity, entity, entity);
export type Model = typeof MODELS extends fc.Arbitrary<infer T> ? T : never;

const nameOf = (at: number): string => `E${at % 3}`;

export function entitiesOf(model: Model): EntitySchema[] {
  return model.map((it, at) => {
    const keys = Object.entries<object>(KEYS[it.key].columns);
    const isPreviousUnique = model[(at + 2) % 3].relation === 'one-to-one';
    return new EntitySchema<ObjectLiteral>({
      name: nameOf(at),
      ...(it.orderBy && { orderBy: it.orderBy }),
      columns: {
        ...Object.fromEntries(keys.map(([name, column]) => [name, { ...column, primary: true }])),
        rank: { type: 'integer', nullable: true },
        label: { type: 'text', name: 'title', nullable: true, collation: 'NOCASE' },
        hidden: { type: 'integer', select: false },
        // In a result, this has the same name as `rank` of the alias `E0_next`.
        copy: { type: 'integer', name: 'next_rank' },
        ...(it.hasSoftDelete && {
          deleted: { type: 'datetime', deleteDate: true, nullable: true },
        }),
        ...(it.computed === 'jsonb' && { extra: { type: 'jsonb' } }),
        ...(it.computed === 'virtual' && {
          extra: { type: 'integer', virtualProperty: true, query: (alias) => `-${alias}.rank` },
        }),
      },
      relations: {
        next: {
          type: it.relation,
          target: nameOf(at + 1),
          inverseSide: 'previous',
          joinColumn: it.references ? { referencedColumnName: it.references } : true,
          createForeignKeyConstraints: false,
          // TypeORM rejects a cycle of eager relations.
          eager: at < 2 && it.isEager === true,
        },
        previous: {
          type: isPreviousUnique ? 'one-to-one' : 'one-to-many',
          target: nameOf(at + 2),
          inverseSide: 'next',
        },
      },
    });
  });
}

export async function fill(db: DqliteDataSource, model: Model): Promise<void> {
  const rowOf = (at: number, n: number) => {
    const { key, rows } = model[at % 3];
    const { rank, label, isDeleted } = rows[n];
    const deleted = isDeleted ? new Date(0) : null;
    return { ...KEYS[key].of(n), rank, label, deleted, hidden: -n, copy: n % 3, extra: [n] };
  };
  for (const [at, { rows }] of model.entries()) {
    const values = rows.map(({ next }, n) => ({
      ...rowOf(at, n),
      next: next === null ? null : rowOf(at + 1, next),
    }));
    const insert = db.createQueryBuilder().insert().into(nameOf(at)).values(values);
    await insert.orIgnore().updateEntity(false).execute();
  }
}

const direction = fc.constantFrom('ASC', 'DESC', { direction: 'ASC', nulls: 'LAST' });
const sorted = fc.oneof(
  { arbitrary: fc.constantFrom('id', 'rank', 'label'), weight: 20 },
  fc.constantFrom('hidden', 'extra', 'copy'),
);
const order = fc.dictionary(sorted, direction, { maxKeys: 2 });

export const OPTIONS = fc.record({
  relations: fc.oneof(
    { arbitrary: fc.constantFrom({ next: true }, { next: { next: true } }), weight: 9 },
    fc.constantFrom({}, { previous: true }, { next: { previous: true } }),
  ),
  where: fc.constantFrom(
    {},
    {},
    { rank: 1 },
    { rank: 7 },
    { label: 'a' },
    { rank: Not(IsNull()) },
    [{ rank: MoreThan(1) }, { label: In(['b']) }],
    { next: { rank: 1 } },
    { next: { next: { label: 'A' } } },
    { previous: { rank: 1 } },
    { rank: Raw((column) => `${column} = missing`) },
  ),
  order: fc
    .tuple(order, rarely(order, 3), fc.boolean())
    .map(([own, next, isFirst]) => (isFirst ? { next, ...own } : { ...own, next })),
  select: rarely(
    fc.constantFrom(
      { rank: true },
      { id: true, rank: true, hidden: true },
      { id: true, rank: true, label: true, next: { label: true, rank: true } },
    ),
    4,
  ),
  skip: rarely(fc.nat(2), 12),
  take: fc.constantFrom(1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2),
  withDeleted: rareFlag(),
  loadEagerRelations: rarely(fc.constant(false)),
  loadRelationIds: rareFlag(20),
  relationLoadStrategy: rarely(fc.constant('query'), 20),
  // TypeORM rejects this lock outside a transaction. Inside one, only our builder supports it.
  lock: rarely(fc.constant({ mode: 'pessimistic_write' }), 20),
});

type Builder = SelectQueryBuilder<ObjectLiteral>;

/** What only a query builder can add to a find. */
export const CHANGES: Record<string, (builder: Builder) => Builder> = {
  transaction: (it) => it.useTransaction(it.expressionMap.lockMode === undefined),
  limit: (it) => it.limit(2),
  offset: (it) => it.offset(1),
  distinct: (it) => it.distinct(),
  group: (it) => it.groupBy('E0.rank'),
  having: (it) => it.having('count(*) > 1'),
  'second table': (it) => it.addFrom('E1', 'other'),
  'custom join': (it) => it.leftJoinAndMapOne('E0.other', 'E1', 'other', 'other.rank = E0.rank'),
  'join with a condition': (it) => it.innerJoinAndSelect('E0.next', 'other', 'other.rank = 1'),
  'ambiguous name': (it) => it.leftJoinAndSelect('E0.next', 'E0_next').orderBy('E0_next.rank'),
  'window function': (it) => it.addSelect('count(*) OVER ()'),
  'renamed key': (it) => it.addSelect('E0.id', 'renamed'),
  'order by an expression': (it) => it.orderBy('-E0.rank'),
  'no default order': (it) => it.setOption('disable-global-order'),
};

export const FINDS = fc.record({
  options: OPTIONS,
  change: rarely(fc.constantFrom(...Object.keys(CHANGES)), 4),
  method: fc.constantFrom('getOne', 'getOneOrFail', 'getRawAndEntities', 'getManyAndCount'),
});
export type Find = typeof FINDS extends fc.Arbitrary<infer T> ? T : never;
