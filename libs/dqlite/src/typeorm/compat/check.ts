/**
 * The startup check of TypeORM's private API. Without it, a renamed method would turn our override into dead code, and a
 * change in the generated SQL would disable a rewrite, both without any error.
 *
 * The check has two stages, because TypeORM builds metadata asynchronously: {@link checkMembers} runs when a data source
 * is created, and {@link checkBehavior} before it builds its metadata. Neither does any I/O.
 */
import {
  DataSource,
  DeleteQueryBuilder,
  type EntityMetadata,
  EntitySchema,
  InsertQueryBuilder,
  QueryResult,
  type QueryRunner,
  SelectQueryBuilder,
  Table,
  TableColumn,
  UpdateQueryBuilder,
} from 'typeorm';
import { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import { AbstractSqliteQueryRunner } from 'typeorm/driver/sqlite-abstract/AbstractSqliteQueryRunner.js';
import { SubjectDatabaseEntityLoader } from 'typeorm/persistence/SubjectDatabaseEntityLoader.js';
import { RelationIdLoader } from 'typeorm/query-builder/relation-id/RelationIdLoader.js';
import { RelationIdMetadataToAttributeTransformer } from 'typeorm/query-builder/relation-id/RelationIdMetadataToAttributeTransformer.js';
import { SoftDeleteQueryBuilder } from 'typeorm/query-builder/SoftDeleteQueryBuilder.js';
import { RawSqlResultsToEntityTransformer } from 'typeorm/query-builder/transformer/RawSqlResultsToEntityTransformer.js';
import { RdbmsSchemaBuilder } from 'typeorm/schema-builder/RdbmsSchemaBuilder.js';
import { TableUtils } from 'typeorm/schema-builder/util/TableUtils.js';
import { Broadcaster } from 'typeorm/subscriber/Broadcaster.js';
import { BroadcasterResult } from 'typeorm/subscriber/BroadcasterResult.js';
import { ApplyValueTransformers } from 'typeorm/util/ApplyValueTransformers.js';
import { OrmUtils } from 'typeorm/util/OrmUtils.js';
import { isDqliteError } from '../../errors/index.js';
import { NOW } from '../values/column-types.js';
import { CommonOverrides } from './builder-overrides.js';
import { adjustWrite } from './built-writes.js';
import { DqliteDeleteQueryBuilder } from './delete-query-builder.js';
import type { Class } from './original-methods.js';
import { DRIVER_METHODS } from './pooled-driver.js';
import { incompatible, loadedVersion, requireApi } from './require-api.js';
import { DqliteSelectQueryBuilder } from './select-query-builder.js';
import { COPY } from './table-rebuild.js';
import { DqliteUpdateQueryBuilder } from './update-query-builder.js';

/**
 * TypeORM selects drivers and SQL dialects by name, and has no way to register another. These options select SQLite. The
 * empty `driver` keeps TypeORM from loading the `better-sqlite3` package.
 */
export const POSE_AS_SQLITE = { type: 'better-sqlite3', database: 'main', driver: {} } as const;

/** For a class that has nothing but overrides. */
function overridesOf({ prototype }: Class): string[] {
  return Object.getOwnPropertyNames(prototype).filter((name) => name !== 'constructor');
}

const BUILDER_METHODS = [
  ...overridesOf(CommonOverrides),
  'createCteExpression',
  'createParameter',
  'createWhereClausesExpression',
  'getMainTableName',
  'getTableName',
];
const UPDATE_METHODS = [
  ...BUILDER_METHODS,
  ...overridesOf(DqliteUpdateQueryBuilder),
  'createLimitExpression',
  'createOrderByExpression',
  'createWhereExpression',
];

/** The methods that we call, override or patch. The class names are explicit because bundlers rename classes. */
export const REQUIRED_METHODS: readonly (readonly [
  owner: string,
  target: object,
  methods: readonly string[],
])[] = [
  ['DataSource', DataSource.prototype, ['buildMetadatas', 'setOptions']],
  [
    'AbstractSqliteDriver',
    AbstractSqliteDriver.prototype,
    [...DRIVER_METHODS, 'findChangedColumns', 'normalizeDefault'],
  ],
  [
    'AbstractSqliteQueryRunner',
    AbstractSqliteQueryRunner.prototype,
    [
      'buildCreateColumnSql',
      'createIndexSql',
      'createTableSql',
      'executeQueries',
      'hasColumn',
      'hasTable',
      'loadTables',
      'recreateTable',
    ],
  ],
  [
    'SelectQueryBuilder',
    SelectQueryBuilder.prototype,
    [
      ...BUILDER_METHODS,
      ...overridesOf(DqliteSelectQueryBuilder),
      'applyFindOptions',
      'buildWhere',
      'createComment',
      'createOrderByCombinedWithSelectExpression',
      'getPredicates',
      'validateOrderByCondition',
    ],
  ],
  [
    'InsertQueryBuilder',
    InsertQueryBuilder.prototype,
    [
      ...BUILDER_METHODS,
      'createColumnValueExpression',
      'createInsertExpression',
      'createReturningExpression',
      'createUpsertConditionExpression',
      'createValuesExpression',
      'execute',
      'getInsertedColumns',
      'getValueSets',
      'obtainQueryRunner',
    ],
  ],
  ['UpdateQueryBuilder', UpdateQueryBuilder.prototype, UPDATE_METHODS],
  ['SoftDeleteQueryBuilder', SoftDeleteQueryBuilder.prototype, UPDATE_METHODS],
  [
    'DeleteQueryBuilder',
    DeleteQueryBuilder.prototype,
    [...BUILDER_METHODS, ...overridesOf(DqliteDeleteQueryBuilder)],
  ],
  [
    'RawSqlResultsToEntityTransformer',
    RawSqlResultsToEntityTransformer.prototype,
    ['hashEntityIds', 'transform'],
  ],
  ['RelationIdLoader', RelationIdLoader.prototype, ['load']],
  [
    'RelationIdMetadataToAttributeTransformer',
    RelationIdMetadataToAttributeTransformer.prototype,
    ['transform'],
  ],
  ['RdbmsSchemaBuilder', RdbmsSchemaBuilder.prototype, ['createMetadataTableIfNecessary']],
  [
    'Broadcaster',
    Broadcaster.prototype,
    ['broadcast', 'broadcastAfterQueryEvent', 'isAllowedSubscriber'],
  ],
  ['BroadcasterResult', BroadcasterResult.prototype, ['wait']],
  ['ApplyValueTransformers', ApplyValueTransformers, ['transformFrom', 'transformTo']],
  ['OrmUtils', OrmUtils, ['chunk', 'compareIds', 'deepCompare', 'mergeDeep']],
  ['SubjectDatabaseEntityLoader', SubjectDatabaseEntityLoader.prototype, ['load']],
  ['TableUtils', TableUtils, ['createTableColumnOptions']],
];

/** @throws DqliteError `INCOMPATIBLE_DEPENDENCY` on TypeORM 0.3 and earlier, or for the first required method that is missing */
export function checkMembers(): void {
  requireApi(!loadedVersion()?.startsWith('0.'), 'the API of TypeORM 1 (npm install typeorm@1)');
  for (const [owner, target, methods] of REQUIRED_METHODS) {
    for (const method of methods) {
      requireApi(typeof Reflect.get(target, method) === 'function', `${owner}.${method}()`);
    }
  }
}

/**
 * Builds statements for a sample entity with an unmodified TypeORM data source, and inspects them. It avoids the methods
 * of `DataSource` that applications commonly mock in tests.
 *
 * @throws DqliteError `INCOMPATIBLE_DEPENDENCY`
 */
export async function checkBehavior(): Promise<void> {
  try {
    const dataSource = await SampleDataSource.build();
    dataSource.entityMetadatas.forEach(checkMetadata);
    checkExpressionMap(dataSource);
    checkLoader(dataSource);
    await checkUpdate(dataSource);
    await checkSynchronousBuilds(dataSource);
    await checkRebuild(dataSource.driver.createQueryRunner('master'));
  } catch (error) {
    if (isDqliteError(error, 'INCOMPATIBLE_DEPENDENCY')) throw error;
    throw incompatible('building SQLite statements without a connection', error);
  }
}

interface Sample {
  id: number;
  count: number;
  updated: Date;
  parent: Sample;
}

const SAMPLE = 'sample';

class SampleDataSource extends DataSource {
  static async build(): Promise<DataSource> {
    const entity = new EntitySchema<Sample>({
      name: SAMPLE,
      columns: {
        id: { type: 'integer', primary: true },
        count: { type: 'integer' },
        updated: { type: 'datetime', updateDate: true },
      },
      relations: { parent: { type: 'many-to-one', target: SAMPLE } },
    });
    const dataSource = new SampleDataSource({ ...POSE_AS_SQLITE, entities: [entity] });
    await dataSource.buildMetadatas();
    return dataSource;
  }
}

/** If one of these fields were missing, `save()` or `batch()` could wrongly skip its transaction. */
function checkMetadata(entity: EntityMetadata): void {
  requireFields('EntityMetadata', entity, [
    'afterLoadListeners',
    'beforeInsertListeners',
    'listeners',
    'relations',
    'tableType',
    'treeType',
  ]);
  requireFields('RelationMetadata', entity.relations[0] ?? {}, [
    'isCascadeInsert',
    'isCascadeUpdate',
    'isLazy',
    'isManyToOne',
    'isOneToOneOwner',
    'isWithJoinColumn',
  ]);
  requireFields('ColumnMetadata', entity.columns[0] ?? {}, ['isSelect', 'isVirtualProperty']);
}

/** Some fields exist only after the builder method that sets them has been called. */
function checkExpressionMap(dataSource: DataSource): void {
  const builder = new SelectQueryBuilder(dataSource);
  requireFields('SelectQueryBuilder', builder, [
    'findOptions',
    'joins',
    'parameterIndex',
    'queryRunner',
    'relationMetadatas',
  ]);
  const hydrator = new RawSqlResultsToEntityTransformer(
    builder.expressionMap,
    dataSource.driver,
    [],
  );
  requireFields('RawSqlResultsToEntityTransformer', hydrator, ['aliasCache', 'columnsCache']);
  const { expressionMap } = builder
    .setLock('pessimistic_write')
    .insert()
    .into(SAMPLE)
    .values({})
    .valuesFromSelect(new SelectQueryBuilder(dataSource).from(SAMPLE, SAMPLE))
    .orUpdate(['count'], ['id']);
  requireFields('QueryExpressionMap', expressionMap, [
    'aliases',
    'aliasNamePrefixingEnabled',
    'allOrderBys',
    'cache',
    'callListeners',
    'commonTableExpressions',
    'extraAppendedAndWhereCondition',
    'extraReturningColumns',
    'groupBys',
    'havings',
    'insertColumns',
    'insertFromSelect',
    'joinAttributes',
    'limit',
    'locallyGenerated',
    'lockMode',
    'mainAlias',
    'offset',
    'onIgnore',
    'onUpdate',
    'options',
    'orderBys',
    'parameters',
    'queryEntity',
    'queryType',
    'relationIdAttributes',
    'relationLoadStrategy',
    'returning',
    'selectDistinct',
    'selectDistinctOn',
    'selects',
    'skip',
    'subQuery',
    'take',
    'updateEntity',
    'valuesSet',
    'whereEntities',
    'wheres',
    'withDeleted',
  ]);
  requireFields('QueryExpressionMap.onUpdate', expressionMap.onUpdate, ['conflict']);
}

function checkLoader({ driver }: DataSource): void {
  const loader = new SubjectDatabaseEntityLoader(driver.createQueryRunner('master'), []);
  requireFields('SubjectDatabaseEntityLoader', loader, ['queryRunner', 'subjects']);
}

/** A runner that adds the arguments of each query to `sent`, instead of running it. */
function recordingRunner({ driver }: DataSource, sent: unknown[][]): QueryRunner {
  return Object.assign(driver.createQueryRunner('master'), {
    query(...call: unknown[]): Promise<QueryResult> {
      sent.push(call);
      return Promise.resolve(new QueryResult());
    },
  });
}

async function checkUpdate(dataSource: DataSource): Promise<void> {
  const parameters: unknown[] = [];
  const sent: unknown[][] = [];
  Object.assign(dataSource.driver, {
    escapeQueryWithParameters: (sql: string) => [sql, parameters],
  });
  await new SelectQueryBuilder(dataSource, recordingRunner(dataSource, sent))
    .update<Sample>(SAMPLE)
    .set({ count: 1 })
    .execute();

  // The driver finds the parameterized form of a statement by the identity of its parameter array.
  const [sql, values] = sent[0] ?? [];
  requireApi(
    sent.length === 1 && values === parameters,
    'the call of QueryRunner.query() in UpdateQueryBuilder.execute()',
  );
  const adjusted = adjustWrite(String(sql), dataSource.entityMetadatas);
  requireApi(
    adjusted.includes('"count" = :orm_param_') && adjusted.includes(`, "updated" = ${NOW}`),
    'the SQL of UpdateQueryBuilder',
  );
}

/** `generated-values.ts` and the single query of `findOne()` affect only what a builder reads before its first `await`. */
async function checkSynchronousBuilds(dataSource: DataSource): Promise<void> {
  const sent: unknown[][] = [];
  const runner = recordingRunner(dataSource, sent);
  const builder = (): SelectQueryBuilder<Sample> =>
    new SelectQueryBuilder<Sample>(dataSource, runner).callListeners(false);
  const executions = [
    builder().insert().into(SAMPLE).values({ id: 1 }).updateEntity(false).execute(),
    builder().update(SAMPLE).set({ count: 1 }).execute(),
    builder().from(SAMPLE, SAMPLE).getMany(),
  ];
  const isSynchronous = sent.length === executions.length;
  await Promise.all(executions);
  requireApi(isSynchronous, 'the synchronous start of QueryBuilder.execute()');
}

/** `table-rebuild.ts` recognizes the statements of a rebuild by their form. */
async function checkRebuild(runner: QueryRunner): Promise<void> {
  const table = new Table({ name: SAMPLE, columns: [{ name: 'id', type: 'integer' }] });
  runner.enableSqlMemory();
  await runner.addColumn(table, new TableColumn({ name: 'added', type: 'integer' }));
  const [create, copy] = runner.getMemorySql().upQueries.map(({ query }) => query);
  requireApi(
    create?.startsWith('CREATE TABLE') === true && COPY.test(copy ?? ''),
    'the statements of AbstractSqliteQueryRunner.recreateTable()',
  );
}

function requireFields(owner: string, target: object, fields: readonly string[]): void {
  for (const field of fields) requireApi(field in target, `${owner}.${field}`);
}
