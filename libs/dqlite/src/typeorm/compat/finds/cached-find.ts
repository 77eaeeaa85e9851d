/**
 * Caches the SQL and the hydrator of `find()`, its variants, and the read of `save()`.
 *
 * TypeORM builds the condition on every call, so the cache never sees a value. Transformers, operators and invalid
 * values therefore behave as they do without it. The condition's text and the other options select the recorded find.
 *
 * The cache skips most methods of the builder. It is used only if the application's code can neither see that builder
 * ({@link createsOriginalBuilders}) nor run as one of its methods (`original-finds.ts`).
 */
import { types } from 'node:util';
import { LRUCache } from 'lru-cache';
import {
  DataSource,
  EntityManager,
  type EntityMetadata,
  type FindManyOptions,
  FindOperator,
  type ObjectLiteral,
  SelectQueryBuilder,
} from 'typeorm';
import { markCached } from '../display-sql.js';
import { originalMethods } from '../original-methods.js';
import { forCaller } from '../select-query-builder.js';
import { describeShape } from './find-shape.js';
import { runsOnlyOriginalCode } from './original-finds.js';
import { RecordedFind } from './recorded-find.js';
import { mainAliasOf } from './single-row-find.js';

type Builder = SelectQueryBuilder<ObjectLiteral>;

/** Options without `where`, `skip` and `take`, which TypeORM has applied without an error. */
interface Shape {
  readonly id: number;
  readonly metadata: EntityMetadata;
  readonly options: FindManyOptions;
  /** The joins that TypeORM has collected when it builds the condition. */
  readonly joins: Builder['joins'];
  /** Includes the joins of the order and of eager relations. */
  readonly hasJoins: boolean;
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

const isOriginalManager = originalMethods([EntityManager], ['createQueryBuilder']);
const isOriginalSource = originalMethods([DataSource], ['createQueryBuilder']);

/** Whether only TypeORM's code sees the builders that the manager creates. */
export function createsOriginalBuilders(manager: EntityManager): boolean {
  const { dataSource } = manager;
  return (
    !types.isProxy(manager) &&
    !types.isProxy(dataSource) &&
    isOriginalManager(manager) &&
    isOriginalSource(dataSource)
  );
}

/**
 * Has the result of `builder.setFindOptions(options).whereInIds(ids).getMany()`.
 *
 * @param builder a new one from a manager for which {@link createsOriginalBuilders} holds
 * @param ids only with options that have no condition
 * @returns undefined if the cache does not apply. The builder is then unchanged.
 */
export function cachedFind<Entity extends ObjectLiteral>(
  builder: SelectQueryBuilder<Entity>,
  options: FindManyOptions<Entity>,
  ids?: unknown,
): Promise<Entity[]> | undefined;
export function cachedFind(
  builder: Builder,
  options: FindManyOptions,
  ids?: unknown,
): Promise<ObjectLiteral[]> | undefined {
  const shape = runsOnlyOriginalCode(builder) ? shapeOf(builder, options) : undefined;
  if (shape === undefined || (ids !== undefined && shape.hasJoins)) return undefined;
  const { expressionMap: map, dataSource } = builder;
  const { where, skip, take } = options;
  builder['joins'] = [...shape.joins];
  map.withDeleted = Boolean(shape.options.withDeleted);
  const condition = where ? builder['buildWhere'](where, shape.metadata, builder.alias) : '';
  if (ids !== undefined) builder.whereInIds(ids);

  // A condition on a relation can add a join, or a clause of its own.
  const { wheres } = map;
  const joins = builder['joins'];
  const added = joins
    .slice(shape.joins.length)
    .map((it) => `${it.alias} ${it.relationMetadata.propertyPath}`);
  const clauses = builder['createWhereClausesExpression'](wheres);
  const isolation = dataSource.options.isolateWhereStatements ? 1 : 0;
  const key = `${shape.id} ${skip} ${take} ${isolation} ${added.join()}\n${clauses.length}:${clauses}${condition}`;

  /** Applies the other options. Building the condition again would repeat the calls of transformers and `Raw()`. */
  const complete = (target: Builder): Builder => {
    target.expressionMap.wheres = [...wheres];
    target['joins'] = [];
    target['buildWhere'] = (): string => {
      target['joins'] = [...joins];
      return condition;
    };
    target.setFindOptions({ ...shape.options, where: {}, skip, take } as FindManyOptions);
    Reflect.deleteProperty(target, 'buildWhere');
    target['findOptions'] = options;
    return target;
  };

  if (key.length > MAX_KEY_LENGTH || !canRunRecorded(builder, shape))
    return complete(builder).getMany();
  const { finds } = cachesOf(dataSource);
  const known = finds.get(key);
  if (known && known.isCurrent) return run(builder, known, true);
  // Record another builder, so that the record has no parameters.
  const find = known !== false && record(() => complete(siblingOf(builder)));
  finds.set(key, find, { size: key.length + (find ? find.sql.length : 0) });
  return find ? run(builder, find, false) : complete(builder).getMany();
}

function shapeOf(builder: Builder, options: FindManyOptions): Shape | undefined {
  const description = describeShape(options);
  if (description === undefined || description.length > MAX_KEY_LENGTH) return undefined;
  const { expressionMap: map, dataSource } = builder;
  const { name, metadata } = mainAliasOf(map);
  const key = `${map.relationLoadStrategy} ${metadata.name} ${name.length}:${name}${description}`;
  const { shapes } = cachesOf(dataSource);
  const known = shapes.get(key);
  if (known?.metadata === metadata) return known;
  try {
    const { where: _where, skip: _skip, take: _take, ...rest } = options;
    const copy: FindManyOptions = structuredClone(rest);
    const { joinAttributes } = siblingOf(builder).setFindOptions(copy).expressionMap;
    const joins = siblingOf(builder).setFindOptions({ ...copy, order: {} })['joins'];
    const hasJoins = joinAttributes.length > 0;
    const shape = { id: ++lastShapeId, metadata, options: copy, joins, hasJoins };
    shapes.set(key, shape);
    return shape;
  } catch {
    // TypeORM's path reports the error, or an earlier one in the condition.
    return undefined;
  }
}

function canRunRecorded(builder: Builder, { options }: Shape): boolean {
  const { cache } = builder.dataSource.options;
  if (typeof cache === 'object' && cache.alwaysEnabled) return false;
  const runner = builder['queryRunner'];
  const canLock = runner?.isTransactionActive && runner.getReplicationMode() === 'master';
  if (options.lock && !canLock) return false;
  return Object.values(builder.expressionMap.parameters).every(isPlainParameter);
}

function record(build: () => Builder): RecordedFind | false {
  try {
    return RecordedFind.of(build()) ?? false;
  } catch {
    // TypeORM's path reports the error.
    return false;
  }
}

async function run(
  builder: Builder,
  find: RecordedFind,
  isReused: boolean,
): Promise<ObjectLiteral[]> {
  const { dataSource } = builder;
  const given = builder['queryRunner'];
  const runner = builder['obtainQueryRunner']();
  try {
    const display = dataSource.driver.escapeQueryWithParameters(find.sql, builder.getParameters());
    const [sql, values] = forCaller(dataSource, display);
    if (isReused) markCached(sql, values);
    const { records } = await runner.query(sql, values, true);
    return await find.hydrate<ObjectLiteral>(records, runner, given);
  } finally {
    if (runner !== given) await runner.release();
  }
}

function siblingOf({ expressionMap, dataSource }: Builder): Builder {
  const { metadata, name } = mainAliasOf(expressionMap);
  return new SelectQueryBuilder(dataSource).select(name).from(metadata.target, name);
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
  return caches.getOrInsertComputed(dataSource, () => ({
    shapes: new LRUCache({ max: MAX_ENTRIES }),
    finds: new LRUCache({ max: MAX_ENTRIES, maxSize: MAX_CHARACTERS }),
  }));
}
