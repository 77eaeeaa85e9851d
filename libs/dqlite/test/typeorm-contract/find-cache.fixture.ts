/** Generates finds of one shape with different values, for the comparison of the cache with TypeORM's path. */
import * as fc from 'fast-check';
import * as orm from 'typeorm';
import { entitiesOf, type Model, OPTIONS, rarely } from './find-one.fixture.js';

/** Stands for the application's code. Its results depend on the calls before them. */
export class ApplicationCode {
  calls: unknown[][] = [];

  call(...args: unknown[]): number {
    return this.calls.push(args);
  }
}

export const VARIANTS = fc.record({
  transformer: fc.constantFrom('none', 'pure', 'impure', 'throwing', 'operator'),
  hasRelationId: rarely(fc.constant(true), 4),
  hasSubscriber: fc.boolean(),
  settings: fc.record(
    {
      invalidWhereValuesBehavior: fc.record({
        null: fc.constantFrom('ignore', 'sql-null', 'throw'),
        undefined: fc.constantFrom('ignore', 'throw'),
      }),
      isolateWhereStatements: fc.boolean(),
    },
    { requiredKeys: [] },
  ),
});
type Variant = typeof VARIANTS extends fc.Arbitrary<infer T> ? T : never;

/** Adds a transformer to `label`, a relation id, and columns whose operands the driver converts. */
export function variedEntities(model: Model, variant: Variant, code: ApplicationCode) {
  const convert = (direction: string) => (value: unknown) => {
    const count = code.call(direction, value);
    if (variant.transformer === 'throwing' && value === 'B') throw new RangeError(direction);
    if (variant.transformer === 'operator' && value === 'b') return orm.In(['a', 'B']);
    return variant.transformer === 'impure' && count % 2 === 0 ? 'a' : value;
  };
  const transformer = { to: convert('to'), from: convert('from') };
  return entitiesOf(model).map(({ options }) => {
    const label = {
      type: 'text' as const,
      ...options.columns.label,
      ...(variant.transformer !== 'none' && { transformer }),
    };
    const extra = options.columns.extra?.query && {
      ...options.columns.extra,
      query: (alias) => `${alias}.rank + ${code.call('query')}`,
    };
    return new orm.EntitySchema<orm.ObjectLiteral>({
      ...options,
      columns: {
        ...options.columns,
        ...(extra && { extra }),
        label,
        flag: { type: 'boolean', default: true },
        at: { type: 'timestamp', default: '2026-01-02 03:04:05.000' },
      },
      ...(variant.hasRelationId && { relationIds: { previousIds: { relationName: 'previous' } } }),
    });
  });
}

const AT = new Date('2026-01-02T03:04:05Z');
const odd = fc.constantFrom(
  null,
  undefined,
  Number.NaN,
  2n,
  true,
  AT,
  'a\0',
  { a: 1 },
  [1],
  () => 1,
  Buffer.from([9]),
);
const usually = (...values: unknown[]) =>
  fc.oneof({ arbitrary: fc.constantFrom(...values), weight: 12 }, odd);
const VALUES = {
  id: usually(0, 1, 2, 5, 'd', 'B'),
  rank: usually(1, 2, -1, 1.5),
  label: usually('a', 'b', 'B', ':orm_param_0', "'"),
  flag: usually(true, false),
  at: usually(AT, '2026-01-02T03:04:05Z', new Date(0)),
};

/** Each call creates new operators, because TypeORM writes the transformed values into them. */
const OPERATORS = {
  value: ([a]) => a,
  equal: ([a]) => orm.Equal(a),
  not: ([a]) => orm.Not(a),
  moreThan: ([a]) => orm.MoreThan(a),
  between: ([a, b]) => orm.Between(a, b),
  like: ([a]) => orm.ILike(a),
  in: (values) => orm.In(values.slice(1)),
  notIn: (values) => orm.Not(orm.In(values)),
  any: (values) => orm.Any(values),
  isNull: () => orm.IsNull(),
  or: ([a, b]) => orm.Or(orm.LessThanOrEqual(a), orm.And(orm.Not(b), orm.Not(orm.IsNull()))),
  rawList: (list) => orm.Raw((column) => `${column} IN (:...list)`, { list }),
  rawText: (_, code) => orm.Raw((column) => `${column} > ${code.call('raw') % 3}`),
  missing: () => orm.Raw((column) => `${column} = missing`),
  unsupported: (values) => orm.ArrayContains(values),
};

const PLACES = {
  own: (it) => it,
  next: (it) => ({ next: it }),
  previous: (it) => ({ previous: it }),
  nested: (it) => ({ next: { next: it } }),
  relation: (it) => ({ next: Object.values(it)[0] }),
  count: (it) => ({ previous: Object.values(it)[0] }),
  unknown: (it) => ({ unknown: it }),
};

const CALLS = 4;
const times = <T>(value: fc.Arbitrary<T>) =>
  fc.array(value, { minLength: CALLS, maxLength: CALLS });
const mostly = <T>(usual: T, others: readonly T[]) =>
  fc.oneof(fc.constant(usual), fc.constantFrom(...others));

const term = fc.constantFrom(...Object.keys(VALUES)).chain((name) =>
  fc.record({
    name: fc.constant(name),
    operator: mostly('value', Object.keys(OPERATORS)),
    place: fc.oneof(
      { arbitrary: fc.constant('own'), weight: 2 },
      fc.constantFrom(...Object.keys(PLACES)),
    ),
    values: times(fc.array(VALUES[name], { minLength: 1, maxLength: 3 })),
  }),
);

/** One shape, with the values of several calls. */
export const SERIES = fc.record({
  options: OPTIONS,
  isJoined: fc.boolean(),
  terms: fc.array(term, { maxLength: 2 }),
  isOr: fc.boolean(),
  method: fc.constantFrom(
    'find',
    'find',
    'findOne',
    'findOne',
    'findBy',
    'findOneByOrFail',
    'findAndCount',
    'count',
  ),
  pages: times(
    rarely(
      fc.constantFrom(
        { take: 2 },
        { take: 1, skip: 1 },
        { take: 0 },
        { skip: '1' },
        { take: Number.NaN },
      ),
      5,
    ),
  ),
  context: mostly('none', ['transaction', 'readTransaction']),
});
export type Series = typeof SERIES extends fc.Arbitrary<infer T> ? T : never;

/** The argument of the method in one call of a series. */
export function argumentOf(series: Series, call: number, code: ApplicationCode): unknown {
  const { skip: _, take: __, relations, order, ...options } = series.options;
  const terms = series.terms.map(({ name, operator, place, values }) =>
    PLACES[place]({ [name]: OPERATORS[operator](values[call], code) }),
  );
  const where = series.isOr ? terms : Object.assign({}, ...terms);
  if (series.method.includes('By')) return where;
  const joined = series.isJoined ? { relations, order } : { order: { ...order, next: undefined } };
  return { ...options, ...joined, ...series.pages[call], where };
}
