/**
 * Caches the SQL and the hydrator of `setFindOptions(options).getMany()` and `getOne()`, which is how TypeORM runs
 * `find()`, its variants, and the read of `save()`.
 *
 * TypeORM builds the condition on every call, so the cache never sees a value. Transformers, operators and invalid
 * values therefore behave as they do without it. The condition's text and the other options select the recorded find.
 *
 * A builder is in one of three states:
 *
 * - New: nothing has used it since `select(alias).from(entity, alias)`.
 * - Deferred: it has the condition and the parameters of a find, but the other options are not yet applied.
 * - Ordinary: it behaves like its base class.
 *
 * Every method of TypeORM reads `expressionMap`. Reading it applies the deferred options and makes the builder ordinary,
 * so the cache is used only if nothing else has changed or inspected the builder.
 */
import { LRUCache } from 'lru-cache';
import {
  type DataSource,
  type EntityMetadata,
  type FindManyOptions,
  FindOperator,
  type ObjectLiteral,
  type QueryRunner,
  type SelectQueryBuilder,
} from 'typeorm';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { describeShape } from './find-shape.js';
import { areFindMethodsOriginal, hasOwnFindMethod } from './find-methods.js';
import { RecordedFind } from './recorded-find.js';
import { DqliteSelectQueryBuilder } from '../select-query-builder.js';
import { mainAliasOf } from './single-row-find.js';
import { markCached } from '../display-sql.js';

type Joins = SelectQueryBuilder<ObjectLiteral>['joins'];

/** Options without `where`, `skip` and `take`, which TypeORM has applied without an error. */
interface Shape {
  readonly id: number;
  readonly metadata: EntityMetadata;
  readonly options: FindManyOptions;
  /** The joins that TypeORM has collected when it builds the condition. */
  readonly joins: Joins;
  /** Includes the joins of the order and of eager relations. */
  readonly hasJoins: boolean;
}

interface Deferred {
  readonly shape: Shape;
  readonly condition: string;
  readonly skip: number | undefined;
  readonly take: number | undefined;
}

interface Caches {
  readonly shapes: LRUCache<string, Shape>;
  /** False for a find that cannot be recorded. */
  readonly finds: LRUCache<string, RecordedFind | false>;
}

const MAX_ENTRIES = 1000;
/** The total length of the recorded SQL of one data source. A hydrator's size is proportional to it. */
const MAX_CHARACTERS = 2_000_000;
/** A longer key has a long list of values, and is unlikely to recur. */
const MAX_KEY_LENGTH = 4000;

const caches = new WeakMap<DataSource, Caches>();
let lastShapeId = 0;

export class CachingSelectQueryBuilder<
  Entity extends ObjectLiteral,
> extends DqliteSelectQueryBuilder<Entity> {
  /** Holds `expressionMap`, which the base class sets before the fields of this class are initialized. */
  declare private map: QueryExpressionMap;
  /** Undefined if the builder is ordinary. */
  private state: 'new' | Deferred | undefined;

  static {
    // Make it an own property, as in TypeORM, because applications copy a builder or replace its prototype.
    const { becomeOrdinary } = this.prototype;
    const accessor: PropertyDescriptor & ThisType<CachingSelectQueryBuilder<ObjectLiteral>> = {
      enumerable: true,
      configurable: true,
      get(): QueryExpressionMap {
        if (this.state !== undefined) becomeOrdinary.call(this);
        return this.map;
      },
      set(map: QueryExpressionMap): void {
        becomeOrdinary.call(this);
        this.map = map;
      },
    };
    Object.defineProperty(this.prototype, 'expressionMap', {
      set(this: CachingSelectQueryBuilder<ObjectLiteral>, map: QueryExpressionMap): void {
        Object.defineProperty(this, 'expressionMap', accessor).map = map;
      },
    });
  }

  static of<Entity extends ObjectLiteral>(
    dataSource: DataSource,
    { target }: EntityMetadata,
    alias: string,
    runner?: QueryRunner,
  ): CachingSelectQueryBuilder<Entity> {
    const builder = new CachingSelectQueryBuilder<Entity>(dataSource, runner);
    builder.select(alias).from(target, alias);
    // If TypeORM declared `expressionMap` as a class field, that would hide the accessor.
    if (Object.hasOwn(builder, 'map')) builder.state = 'new';
    return builder;
  }

  override setFindOptions(options: FindManyOptions<Entity>): this {
    const mayDefer = this.state === 'new' && areFindMethodsOriginal() && !hasOwnFindMethod(this);
    const shape = mayDefer ? this.shapeOf(options) : undefined;
    this.becomeOrdinary();
    if (shape === undefined) return super.setFindOptions(options);
    const { where, skip, take } = options;
    this.findOptions = options;
    this.joins = [...shape.joins];
    this.map.withDeleted = Boolean(shape.options.withDeleted);
    const condition = where ? this.buildWhere(where, shape.metadata, this.alias) : '';
    this.state = { shape, condition, skip, take };
    return this;
  }

  /** `save()` adds its condition in this way. It would replace that of the options, and could depend on their joins. */
  override whereInIds(ids: unknown): this {
    const { state } = this;
    const staysDeferred =
      typeof state === 'object' &&
      state.condition === '' &&
      !state.shape.hasJoins &&
      this.joins.length === 0;
    return staysDeferred ? this.whileDeferred(() => super.whereInIds(ids)) : super.whereInIds(ids);
  }

  override getMany(): Promise<Entity[]> {
    const find = this.recordedFind();
    return find ? this.run(find) : super.getMany();
  }

  override getOne(): Promise<Entity | null> {
    const find = this.recordedFind();
    return find ? this.run(find).then((entities) => entities[0] ?? null) : super.getOne();
  }

  private becomeOrdinary(): void {
    const { state, findOptions, joins } = this;
    this.state = undefined;
    if (typeof state !== 'object') return;
    const { shape, condition, skip, take } = state;
    // Build each condition only once, because that calls the application's transformers and `Raw()` functions.
    const { buildWhere } = this;
    this.buildWhere = (): string => {
      this.joins = [...joins];
      return condition;
    };
    this.joins = [];
    try {
      super.setFindOptions({ ...shape.options, where: {}, skip, take } as FindManyOptions<Entity>);
    } finally {
      this.buildWhere = buildWhere;
      this.findOptions = findOptions;
    }
  }

  /** Calls a method of TypeORM that does not depend on the deferred options. */
  private whileDeferred<T>(work: () => T): T {
    const { state } = this;
    this.state = undefined;
    try {
      return work();
    } finally {
      this.state = state;
    }
  }

  private shapeOf(options: FindManyOptions<Entity>): Shape | undefined {
    const description = describeShape(options);
    if (description === undefined || description.length > MAX_KEY_LENGTH) return undefined;
    const { name, metadata } = mainAliasOf(this.map);
    const key = `${this.map.relationLoadStrategy} ${metadata.name} ${name.length}:${name}${description}`;
    const { shapes } = cachesOf(this.dataSource);
    const known = shapes.get(key);
    if (known?.metadata === metadata) return known;
    try {
      const { where: _where, skip: _skip, take: _take, ...rest } = options;
      const copy: FindManyOptions = structuredClone(rest);
      const applied = this.sibling().applyUncached(copy);
      const { joins } = this.sibling().applyUncached({ ...copy, order: {} });
      const hasJoins = applied.map.joinAttributes.length > 0;
      const shape = { id: ++lastShapeId, metadata, options: copy, joins, hasJoins };
      shapes.set(key, shape);
      return shape;
    } catch {
      // TypeORM's path reports the error, or an earlier one in the condition.
      return undefined;
    }
  }

  private recordedFind(): RecordedFind | undefined {
    const { state, map, dataSource, queryRunner } = this;
    if (typeof state !== 'object' || hasOwnFindMethod(this)) return undefined;
    const { cache, isolateWhereStatements } = dataSource.options;
    if (typeof cache === 'object' && cache.alwaysEnabled) return undefined;
    const { shape, condition, skip, take } = state;
    const canLock =
      queryRunner?.isTransactionActive && queryRunner.getReplicationMode() === 'master';
    if (shape.options.lock && !canLock) return undefined;
    if (!Object.values(map.parameters).every(isPlainParameter)) return undefined;

    // A condition on a relation can add a join, or a clause of its own.
    const joins = this.joins
      .slice(shape.joins.length)
      .map((it) => `${it.alias} ${it.relationMetadata.propertyPath}`);
    const clauses = this.createWhereClausesExpression(map.wheres);
    const key = `${shape.id} ${skip} ${take} ${isolateWhereStatements ? 1 : 0} ${joins.join()}\n${clauses.length}:${clauses}${condition}`;
    if (key.length > MAX_KEY_LENGTH) return undefined;
    const { finds } = cachesOf(dataSource);
    let find = finds.get(key);
    if (find === undefined || (find && !find.isCurrent)) {
      find = this.record(state);
      finds.set(key, find, { size: key.length + (find ? find.sql.length : 0) });
    }
    return find || undefined;
  }

  /** Uses another builder, so that the record has no parameters, and the caller cannot change it. */
  private record(state: Deferred): RecordedFind | false {
    const builder = this.sibling();
    builder.map.wheres = [...this.map.wheres];
    Object.assign(builder, { state, joins: this.joins, findOptions: this.findOptions });
    try {
      return RecordedFind.of(builder) ?? false;
    } catch {
      // TypeORM's path reports the error.
      return false;
    }
  }

  private async run(find: RecordedFind): Promise<Entity[]> {
    const { queryRunner: given } = this;
    this.map.queryEntity = true;
    const runner = this.whileDeferred(() => this.obtainQueryRunner());
    try {
      const parameters = this.whileDeferred(() => this.getParameters());
      const [sql, values] = this.forCaller(
        this.dataSource.driver.escapeQueryWithParameters(find.sql, parameters),
      );
      markCached(sql, values);
      const { records } = await runner.query(sql, values, true);
      return await find.hydrate<Entity>(records, runner, given);
    } finally {
      if (runner !== given) await runner.release();
    }
  }

  private sibling(): CachingSelectQueryBuilder<ObjectLiteral> {
    const { metadata, name } = mainAliasOf(this.map);
    return CachingSelectQueryBuilder.of(this.dataSource, metadata, name);
  }

  protected applyUncached(options: FindManyOptions<Entity>): this {
    return super.setFindOptions(options);
  }
}

/** TypeORM's path also converts the parameters to JSON, which can fail for other objects. */
function isPlainParameter(value: unknown): boolean {
  if (Array.isArray(value)) return value.every((it) => !Array.isArray(it) && isPlainParameter(it));
  // `And()` and `Or()` leave their operators as unused parameters.
  const isKnown =
    value instanceof Date || value instanceof Uint8Array || value instanceof FindOperator;
  return typeof value !== 'object' || value === null || isKnown;
}

function cachesOf(dataSource: DataSource): Caches {
  let known = caches.get(dataSource);
  if (known === undefined) {
    known = {
      shapes: new LRUCache({ max: MAX_ENTRIES }),
      finds: new LRUCache({ max: MAX_ENTRIES, maxSize: MAX_CHARACTERS }),
    };
    caches.set(dataSource, known);
  }
  return known;
}
