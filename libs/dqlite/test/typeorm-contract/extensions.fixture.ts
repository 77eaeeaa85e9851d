/** The ways in which an application adds a tenant's condition, and the calls that it must affect. */
import {
  DataSource,
  DeleteQueryBuilder,
  EntityManager,
  EntitySchema,
  FindOptionsUtils,
  InsertQueryBuilder,
  type ObjectLiteral,
  QueryBuilder,
  Repository,
  SelectQueryBuilder,
  UpdateQueryBuilder,
} from 'typeorm';

const id = { type: 'integer', primary: true } as const;
const tenant = { type: 'text' } as const;
export const ENTITIES = [
  new EntitySchema<ObjectLiteral>({ name: 'folder', columns: { id, tenant } }),
  new EntitySchema<ObjectLiteral>({
    name: 'doc',
    columns: {
      id,
      tenant,
      views: { type: 'integer', default: 0 },
      deleted: { type: 'datetime', deleteDate: true, nullable: true, select: false },
    },
    relations: { folder: { type: 'many-to-one', target: 'folder' } },
  }),
];

export const RESET = [
  'DELETE FROM doc',
  'DELETE FROM folder',
  "INSERT INTO folder VALUES (1, 'red'), (2, 'blue')",
  "INSERT INTO doc (id, tenant, folderId) VALUES (1, 'red', 1), (2, 'blue', 2), (3, 'blue', 1), (4, 'red', 2)",
];

export const request = { tenant: 'red' };

/** Writes the tenant into the SQL, so that a cached statement would keep it. */
function filter(builder, name = request.tenant) {
  const { queryType, mainAlias, valuesSet } = builder.expressionMap;
  if (!mainAlias?.hasMetadata) return builder;
  if (queryType === 'insert') return builder.values({ ...valuesSet, tenant: name });
  const column = queryType === 'select' ? `${mainAlias.name}.tenant` : 'tenant';
  return builder.andWhere(`${column} = '${name}'`);
}

const inSql = (sql: string): string =>
  sql.replace(/FROM "doc" (?=")/, `FROM (SELECT * FROM doc WHERE tenant = '${request.tenant}') `);

class Subclass extends SelectQueryBuilder<ObjectLiteral> {
  override getQuery() {
    filter(this);
    return super.getQuery();
  }
}

class WithState extends SelectQueryBuilder<ObjectLiteral> {
  readonly #tenant: string;

  constructor(source, name, runner?) {
    super(source, runner);
    this.#tenant = name;
  }

  override clone() {
    return new WithState(this, this.#tenant) as this;
  }

  override createQueryBuilder(runner) {
    return new WithState(this.dataSource, this.#tenant, runner ?? this.queryRunner) as this;
  }

  override getQuery() {
    filter(this, this.#tenant);
    return super.getQuery();
  }
}

class WithField extends SelectQueryBuilder<ObjectLiteral> {
  tenant = request.tenant;

  override createWhereExpression() {
    filter(this, this.tenant);
    return super.createWhereExpression();
  }
}

const proxy = (builder) =>
  new Proxy(builder, {
    get(target, name, receiver) {
      if (name === 'getQuery') filter(target);
      return Reflect.get(target, name, receiver);
    },
  });

const ownMethod = (name: string) => (builder) => {
  const method = builder[name];
  builder[name] = (...args) => method.apply(filter(builder), args);
  return builder;
};

const WRAPPERS = {
  'a subclass': (builder) => new Subclass(builder),
  'a subclass with private state': (builder) => new WithState(builder, request.tenant),
  'a subclass with a field': (builder) => new WithField(builder),
  'another prototype': (builder) => Object.setPrototypeOf(builder, Subclass.prototype),
  'a proxy': proxy,
  'a condition': (builder) => filter(builder),
  'an own getQuery()': ownMethod('getQuery'),
  'an own getMany()': ownMethod('getMany'),
};

/** Replaces a method until the test ends. `wrap` gets the previous method, bound to the receiver and the arguments. */
export type Patch = (
  target: object,
  name: string,
  wrap:
    | ((call: () => unknown, self: ObjectLiteral, args: unknown[]) => unknown)
    | PropertyDescriptor,
) => void;
type Extension = (patch: Patch, db: DataSource) => void;

const FACTORIES: Record<string, (db: DataSource) => object> = {
  'the data source': (db) => db,
  'DataSource.prototype': () => DataSource.prototype,
  'the manager': (db) => db.manager,
  'EntityManager.prototype': () => EntityManager.prototype,
  'a repository': (db) => db.getRepository('doc'),
  'Repository.prototype': () => Repository.prototype,
};

const before =
  (type: { prototype: object }, name: string): Extension =>
  (patch) =>
    patch(type.prototype, name, (call, builder) => filter(builder) && call());

const registered =
  (name: string, type: typeof DeleteQueryBuilder): Extension =>
  (patch) => {
    class Registered extends type<ObjectLiteral> {
      override execute() {
        filter(this);
        return super.execute();
      }
    }
    patch(QueryBuilder['queryBuilderRegistry'], name, (_, __, [it]) => new Registered(it as never));
  };

/** Keeps the tenant of a builder, from the time of its condition, in a place that `clone()` does not copy. */
const remembered =
  (set: (builder) => unknown, get: (builder) => string | undefined): Extension =>
  (patch) => {
    for (const { prototype } of [UpdateQueryBuilder, DeleteQueryBuilder])
      patch(prototype, 'andWhere', (call, builder) => (set(builder), call()));
    patch(QueryBuilder.prototype, 'createWhereExpression', (call, builder) =>
      get(builder) ? `${call()} AND tenant = '${get(builder)}'` : call(),
    );
  };
const mapOf = (db: DataSource) => db.createQueryBuilder('doc', 'doc').expressionMap;
const tenants = new WeakMap<object, string>();

export const EXTENSIONS: Record<string, Extension> = Object.fromEntries([
  // Try every wrapper in one place, and every place with a subclass and a proxy.
  ...Object.entries(FACTORIES).flatMap(([place, targetOf], at) =>
    Object.entries(WRAPPERS)
      .filter(([kind]) => at === 0 || /^a (?:subclass|proxy)$/.test(kind))
      .map(([kind, wrap]): [string, Extension] => [
        `${kind} from ${place}`,
        (patch, db) => patch(targetOf(db), 'createQueryBuilder', (call) => wrap(call())),
      ]),
  ),
  ...[
    'getQuery',
    'getMany',
    'getOne',
    'setFindOptions',
    'getQueryAndParameters',
    'createGroupByExpression',
    'createCteExpression',
    'createLockExpression',
    'executeEntitiesAndRawResults',
    'obtainQueryRunner',
  ].map((name) => [`SelectQueryBuilder's ${name}()`, before(SelectQueryBuilder, name)]),
  ...['createWhereExpression', 'createComment', 'getQueryAndParameters'].map((name) => [
    `QueryBuilder's ${name}()`,
    before(QueryBuilder, name),
  ]),
  ...[UpdateQueryBuilder, DeleteQueryBuilder, InsertQueryBuilder].flatMap((type) =>
    ['execute', 'getQuery'].map((name) => [`${type.name}'s ${name}()`, before(type, name)]),
  ),
  ...Object.entries<Extension>({
    'the replacement of property names': (patch) =>
      patch(QueryBuilder.prototype, 'replacePropertyNamesForTheWholeQuery', (call) =>
        inSql(String(call())).replace('VALUES (', `VALUES (${request.tenant.length} * `),
      ),
    'createSelectExpression()': (patch) =>
      patch(SelectQueryBuilder.prototype, 'createSelectExpression', (call) =>
        inSql(String(call())),
      ),
    'getParameters()': (patch) =>
      patch(QueryBuilder.prototype, 'getParameters', (call) => ({
        ...(call() as object),
        orm_param_0: request.tenant === 'red' ? 1 : 2,
      })),
    "the prototype of the data source's builder": (patch, db) =>
      before({ prototype: Object.getPrototypeOf(db.createQueryBuilder()) }, 'getQuery')(patch, db),
    'FindOptionsUtils.joinEagerRelations()': (patch) =>
      patch(FindOptionsUtils, 'joinEagerRelations', (call, _, [it]) => filter(it) && call()),
    "EntityManager's find()": (patch) =>
      patch(EntityManager.prototype, 'find', async (call) =>
        ((await call()) as ObjectLiteral[]).filter((it) => it.tenant === request.tenant),
      ),
    'a subclass from createEntityManager()': (patch) => {
      class Manager extends EntityManager {
        override createQueryBuilder(...args) {
          return new Subclass(super.createQueryBuilder(...args));
        }
      }
      patch(
        DataSource.prototype,
        'createEntityManager',
        (_, db, [it]) => new Manager(db as never, it as never),
      );
    },
    "typeorm-transactional's createQueryBuilder()": (patch, db) =>
      patch(db, 'createQueryBuilder', (_, self, args) =>
        DataSource.prototype.createQueryBuilder.apply(self, args as never),
      ),
    'a property of the expression map': remembered(
      (it) => (it.expressionMap.tenant = request.tenant),
      (it) => it.expressionMap.tenant,
    ),
    'a WeakMap by builder': remembered(
      (it) => tenants.set(it, request.tenant),
      (it) => tenants.get(it),
    ),
    'a field of a DELETE builder, with a traced clone()': (patch) => {
      class Scoped extends DeleteQueryBuilder<ObjectLiteral> {
        tenant = '';

        override getQuery() {
          if (this.tenant) filter(this, this.tenant);
          return super.getQuery();
        }
      }
      patch(QueryBuilder.prototype, 'clone', (call) => call());
      patch(QueryBuilder['queryBuilderRegistry'], 'DeleteQueryBuilder', (_, __, [it]) =>
        Object.assign(new Scoped(it as never), request),
      );
    },
    'fields of an INSERT builder': (patch) => {
      class Buffered extends InsertQueryBuilder<ObjectLiteral> {
        rows = [{ id: 8, tenant: request.tenant }];
        recorded = [];

        override execute() {
          this.values(this.rows);
          return super.execute();
        }
      }
      const registry = QueryBuilder['queryBuilderRegistry'];
      patch(registry, 'InsertQueryBuilder', (_, __, [it]) => new Buffered(it as never));
    },
    "SelectQueryBuilder's execute()": before(SelectQueryBuilder, 'execute'),
    'an accessor of the expression map': (patch, db) =>
      patch(Object.getPrototypeOf(mapOf(db)), 'extraAppendedAndWhereCondition', {
        get(this: ObjectLiteral) {
          const isDoc = this.queryType === 'select' && this.mainAlias?.name === 'doc';
          return isDoc ? `doc.tenant = '${request.tenant}'` : '';
        },
        set() {},
      }),
    'an accessor of an alias': (patch, db) =>
      patch(Object.getPrototypeOf(mapOf(db).mainAlias), 'subQuery', {
        get(this: ObjectLiteral) {
          const own = `(SELECT * FROM doc WHERE tenant = '${request.tenant}')`;
          return this.name === 'doc' ? own : tenants.get(this);
        },
        set(value) {
          tenants.set(this, value);
        },
      }),
    "an entity's order": (patch, db) =>
      patch(db.getMetadata('doc'), 'orderBy', {
        get: () => ({ id: request.tenant === 'red' ? 'ASC' : 'DESC' }),
      }),
    "a column's name": (patch, db) =>
      patch(db.getMetadata('doc').columns[1], 'databaseName', {
        get: () => (request.tenant === 'red' ? 'tenant' : 'deleted'),
      }),
    "an entity's delete date": (patch, db) =>
      patch(db.getMetadata('doc'), 'deleteDateColumn', { value: db.getMetadata('doc').columns[1] }),
    "a manager's state in save()": (patch, db) =>
      patch(EntityManager.prototype, 'save', (call, manager, [, entity]) => {
        if (manager === db.manager) Object.assign(entity as object, request);
        return call();
      }),
    'a check in a registered UPDATE builder': (patch) => {
      class Checked extends UpdateQueryBuilder<ObjectLiteral> {
        override async execute(): Promise<never> {
          await super.execute();
          throw new RangeError('Over the quota');
        }
      }
      const registry = QueryBuilder['queryBuilderRegistry'];
      patch(registry, 'UpdateQueryBuilder', (call, _, [it]) =>
        Reflect.get(it as object, 'queryRunner') ? new Checked(it as never) : call(),
      );
    },
    'a check after an UPDATE': (patch) =>
      patch(UpdateQueryBuilder.prototype, 'execute', async (call, builder) => {
        const result = await call();
        if (builder.expressionMap.valuesSet.views === 7) throw new RangeError('Over the quota');
        return result;
      }),
    'a registered UPDATE builder': registered('UpdateQueryBuilder', UpdateQueryBuilder as never),
    'a registered DELETE builder': registered('DeleteQueryBuilder', DeleteQueryBuilder),
    'a registered INSERT builder': registered('InsertQueryBuilder', InsertQueryBuilder as never),
  }),
]);

const order = { id: 'ASC' } as const;
const relations = { folder: true };

export const CALLS: Record<string, (docs: Repository<ObjectLiteral>) => Promise<unknown>> = {
  find: (it) => it.find({ order }),
  'find without an order': (it) => it.find(),
  findBy: (it) => it.findBy({ id: 2 }),
  findOneBy: (it) => it.findOneBy({ id: 2 }),
  'findOne with a join': (it) => it.findOne({ where: { views: 0 }, relations, order }),
  count: (it) => it.count(),
  exists: (it) => it.existsBy({ id: 2 }),
  page: (it) => it.findAndCount({ relations, order, skip: 1, take: 2 }),
  'relations by query': (it) => it.find({ relations, order, relationLoadStrategy: 'query' }),
  builder: (it) => it.createQueryBuilder('doc').orderBy('doc.id').getMany(),
  clone: (it) => it.createQueryBuilder('doc').clone().getCount(),
  transaction: (it) => it.manager.transaction((manager) => manager.find('doc', { order })),
  save: (it) => it.save({ id: 2, tenant: 'blue', views: 7 }).then(() => 'saved'),
  update: (it) => it.update({ id: 2 }, { views: 1 }).then(({ affected }) => affected),
  delete: (it) => it.delete({ id: 2 }).then(({ affected }) => affected),
  softDelete: (it) => it.softDelete({ id: 2 }).then(({ affected }) => affected),
  insert: (it) => it.insert({ id: 9, tenant: 'green' }).then(() => 'inserted'),
};
