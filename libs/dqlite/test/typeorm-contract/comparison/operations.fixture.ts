/** Generates the calls of an application. An operation has one shape, and runs with several values. */
import * as fc from 'fast-check';
import * as orm from 'typeorm';
import { rarely } from '../find-one.fixture.js';
import {
  ALL_ROWS,
  columnOf,
  type Field,
  type Generated,
  keyOf,
  type Model,
  ownerKey,
  parameterOf,
  pathOf,
  quote,
  sampleKey,
  sampleOf,
  STORED_ROWS,
  valueOf,
  withField,
} from './models.fixture.js';

const OPERATORS = {
  value: ([a]) => a,
  not: ([a]) => orm.Not(a),
  lessThan: ([a]) => orm.LessThan(a),
  lessThanOrEqual: ([a]) => orm.LessThanOrEqual(a),
  moreThan: ([a]) => orm.MoreThan(a),
  moreThanOrEqual: ([a]) => orm.MoreThanOrEqual(a),
  between: ([a, b]) => orm.Between(a, b),
  notBetween: ([a, b]) => orm.Not(orm.Between(a, b)),
  range: ([a, b]) => orm.And(orm.MoreThanOrEqual(a), orm.LessThan(b)),
  or: ([a, b]) => orm.Or(orm.LessThan(a), orm.MoreThan(b)),
  in: (values) => orm.In(values),
  isNull: () => orm.IsNull(),
};

const FRAGMENTS = {
  equal: (column: string) => `${column} = :a`,
  unequal: (column: string) => `${column} <> :a`,
  before: (column: string) => `${column} < :a`,
  until: (column: string) => `${column}<=:a`,
  after: (column: string) => `${column} > :a`,
  reversed: (column: string) => `:a >= ${column}`,
  between: (column: string) => `${column} BETWEEN :a AND :b`,
  range: (column: string) => `${column} >= :a AND ${column} < :b`,
  negated: (column: string) => `NOT (${column} > :a OR ${column} IS NULL)`,
  list: (column: string) => `${column} IN (:...list)`,
  // TypeORM writes a number into the SQL, even inside a string.
  interval: (column: string) => `${column} < datetime('2026-02-02', '-:days days')`,
};

/** How the application writes a time in a condition. */
const TIME_FORMS = {
  date: (time: Date) => time,
  iso: (time: Date) => time.toISOString(),
  offset: (time: Date) => new Date(+time + 3_600_000).toISOString().replace('Z', '+01:00'),
};

const SHAPES = fc.record({
  field: fc.constantFrom<Field>('at', 'at', 'at', 'copy', 'rank', 'label', 'id'),
  operator: keyOf(OPERATORS),
  fragment: keyOf(FRAGMENTS),
  timeForm: fc.oneof(fc.constant('date' as const), keyOf(TIME_FORMS)),
  /** How a fragment names its column. */
  spelling: fc.constantFrom('property', 'qualified', 'column'),
  /** How a condition on the device is added to that on the field. */
  device: fc.constantFrom(undefined, 'and', 'and', 'or'),
  relation: rarely(fc.constantFrom('owner', 'readers', 'next'), 3),
  order: rarely(fc.constantFrom('ASC', 'DESC'), 2),
  /** In a chain, each new sample refers to the next one, which then has an explicit key. */
  newRows: fc.constantFrom('unrelated', 'chained', 'chained, first id generated'),
});
type Shape = Generated<typeof SHAPES>;

const ascending = (key: orm.ObjectLiteral): orm.ObjectLiteral =>
  Object.fromEntries(Object.keys(key).map((name) => [name, 'ASC']));

/** One call of an operation. */
export class Call {
  constructor(
    readonly model: Model,
    readonly shape: Shape,
    /** Select the rows and the values. */
    readonly numbers: readonly number[],
    readonly samples: orm.Repository<orm.ObjectLiteral>,
    readonly owners: orm.Repository<orm.ObjectLiteral>,
  ) {}

  private operand(value: unknown): unknown {
    const isTransformed = this.model.transformer && this.shape.field !== 'id';
    return value instanceof Date && !isTransformed ? TIME_FORMS[this.shape.timeForm](value) : value;
  }

  get where(): orm.ObjectLiteral {
    const { model, numbers } = this;
    const { field, operator, device } = this.shape;
    const values = numbers.map((n) => this.operand(valueOf(model, field, n)));
    const condition = withField(model, field, OPERATORS[operator](values));
    const other = withField(model, 'rank', valueOf(model, 'rank', numbers[0]));
    return device === 'or' ? [condition, other] : { ...(device && other), ...condition };
  }

  /** Ends with the key, because SQL leaves the order of equal rows open. */
  get order(): orm.ObjectLiteral {
    const { order } = this.shape;
    return { ...(order && withField(this.model, 'at', order)), ...ascending(this.key) };
  }

  get options(): orm.FindManyOptions {
    const { relation } = this.shape;
    return {
      where: this.where,
      order: this.order,
      ...(relation && { relations: { [relation]: true } }),
    };
  }

  get key(): orm.ObjectLiteral {
    return sampleKey(this.model, this.numbers[0]);
  }

  get changes(): orm.ObjectLiteral {
    const field = this.shape.order ? 'at' : 'label';
    return withField(this.model, field, valueOf(this.model, field, this.numbers[1]));
  }

  /** The arguments of `where()`. A write has no alias. */
  fragment(alias?: string): [string, orm.ObjectLiteral] {
    const { model, numbers } = this;
    const { field, fragment, spelling, device } = this.shape;
    const nameOf = (it: Field): string => {
      if (spelling === 'property') return (alias ? `${alias}.` : '') + pathOf(model, it);
      const prefix = spelling === 'qualified' ? `${quote(alias ?? model.table)}.` : '';
      return prefix + quote(columnOf(model, it));
    };
    const [a, b] = numbers.map((n) => this.operand(parameterOf(model, field, n)));
    const other = device ? `${nameOf('rank')} = :rank ${device} ` : '';
    const rank = valueOf(model, 'rank', numbers[0]);
    const parameters = { a, b, list: [a, b], rank, days: rank };
    return [`(${other}${FRAGMENTS[fragment](nameOf(field))})`, parameters];
  }

  select(): orm.SelectQueryBuilder<orm.ObjectLiteral> {
    const { alias } = this.model;
    const { relation } = this.shape;
    const builder = this.samples.createQueryBuilder(alias).andWhere(...this.fragment(alias));
    for (const name of Object.keys(this.key)) builder.addOrderBy(`${alias}.${name}`);
    return relation ? builder.leftJoinAndSelect(`${alias}.${relation}`, 'joined') : builder;
  }

  /** Samples that may exist already. */
  changedSamples(): orm.ObjectLiteral[] {
    const { model, numbers, shape } = this;
    return [...new Set(numbers)].map((n) => ({
      ...sampleOf(model, n, n + numbers[0]),
      ...(shape.relation === 'readers' && { readers: [ownerKey(model, n + numbers[1])] }),
    }));
  }

  /** Samples that did not exist at the start. */
  newSamples(): orm.ObjectLiteral[] {
    const { model, numbers, shape } = this;
    const rows = [...new Set(numbers.map((n) => STORED_ROWS + n + numbers[0]))];
    const isGenerated = (at: number): boolean =>
      model.key === 'generated' &&
      (shape.newRows === 'unrelated' ||
        (shape.newRows === 'chained, first id generated' && at === 0));
    return rows.map((n, at) => ({
      ...sampleOf(model, n),
      ...(shape.newRows !== 'unrelated' &&
        at + 1 < rows.length && { next: sampleKey(model, rows[at + 1]) }),
      ...(isGenerated(at) && { id: undefined }),
    }));
  }
}

const READS = {
  find: (it: Call) => it.samples.find(it.options),
  findOne: (it: Call) => it.samples.findOne(it.options),
  findByKey: (it: Call) => it.samples.findOneByOrFail(it.key),
  findOwners: (it: Call) =>
    it.owners.find({ where: { samples: it.where }, order: ascending(ownerKey(it.model, 0)) }),
  count: (it: Call) => it.samples.countBy(it.where),
  exists: (it: Call) => it.samples.existsBy(it.where),
  page: (it: Call) => it.samples.findAndCount({ ...it.options, skip: it.numbers[1] % 3, take: 2 }),
  findSelected: (it: Call) =>
    it.samples.find({ ...it.options, select: withField(it.model, 'at', true), relations: {} }),
  findByOwner: (it: Call) =>
    it.samples.find({ where: { owner: ownerKey(it.model, it.numbers[0]) }, order: it.order }),
  findWithQueries: (it: Call) => it.samples.find({ ...it.options, relationLoadStrategy: 'query' }),
  findByRaw(it: Call) {
    const [, parameters] = it.fragment();
    const raw = orm.Raw(FRAGMENTS[it.shape.fragment], parameters);
    const where = withField(it.model, it.shape.field, raw);
    return it.samples.find({ where, order: it.order });
  },
  sum: (it: Call) => it.samples.sum('tenant' as never, it.where),
  joinByFragment: (it: Call) =>
    it.owners
      .createQueryBuilder('o')
      .leftJoin('o.samples', it.model.alias, ...it.fragment(it.model.alias))
      .select(`count(${it.model.alias}.id)`, 'count')
      .getRawOne(),
  subquery: (it: Call) =>
    it.owners.createQueryBuilder('o').whereExists(it.select().select('1').orderBy()).getCount(),
  getMany: (it: Call) => it.select().getMany(),
  getOne: (it: Call) => it.select().getOne(),
  getCount: (it: Call) => it.select().getCount(),
  getPage: (it: Call) => it.select().skip(1).take(2).getManyAndCount(),
  getRawMany: (it: Call) =>
    it
      .select()
      .select(`${it.model.alias}.${pathOf(it.model, 'at')}`, 'time')
      .getRawMany(),
  orderByPosition: (it: Call) =>
    it.samples
      .createQueryBuilder('s')
      .select(quote(columnOf(it.model, 'label')), 'text')
      .orderBy(':position', 'DESC')
      .setParameter('position', 1)
      .getRawMany(),
};

const WRITES = {
  save: (it: Call) => it.samples.save(it.changedSamples()),
  saveOne: (it: Call) => it.samples.save(it.changedSamples()[0]),
  saveNew: (it: Call) => it.samples.save(it.newSamples()),
  saveLoaded: async (it: Call) =>
    it.samples.save((await it.samples.find(it.options)).map((row) => ({ ...row, ...it.changes }))),
  insert: async (it: Call) => {
    const samples = it.newSamples();
    return { ...(await it.samples.insert(samples)), samples };
  },
  async upsert(it: Call) {
    await it.samples.upsert(it.changedSamples(), Object.keys(it.key));
  },
  addReader: (it: Call) =>
    it.samples
      .createQueryBuilder()
      .relation('readers')
      .of(it.key)
      .add(ownerKey(it.model, it.numbers[1])),
  update: (it: Call) => it.samples.update(it.where, it.changes),
  updateByFragment: (it: Call) =>
    it.samples
      .createQueryBuilder()
      .update()
      .set(it.changes)
      .andWhere(...it.fragment())
      .execute(),
  increment: (it: Call) => it.samples.increment(it.where, pathOf(it.model, 'rank'), it.numbers[1]),
  delete: (it: Call) => it.samples.delete(it.where),
  deleteByFragment: (it: Call) =>
    it.samples
      .createQueryBuilder()
      .delete()
      .andWhere(...it.fragment())
      .execute(),
  deleteOwner: (it: Call) => it.owners.delete(ownerKey(it.model, it.numbers[0])),
  remove: (it: Call) => it.samples.remove(it.changedSamples()),
};

export const ACTIONS = { ...READS, ...WRITES };

export const OPERATIONS = fc.record({
  action: fc.oneof(keyOf(READS), keyOf(WRITES), fc.constantFrom('find', 'findOne', 'insert')),
  shape: SHAPES,
  /** The tenant changes between the calls, and the later ones find the caches warm. */
  calls: fc.array(fc.array(fc.nat(ALL_ROWS - 1), { minLength: 2, maxLength: 3 }), {
    minLength: 2,
    maxLength: 3,
  }),
});
export type Operation = Generated<typeof OPERATIONS>;
