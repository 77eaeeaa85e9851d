/** Generates the code that an application adds to TypeORM: a tenant filter on the query builders, and subscribers. */
import { AsyncLocalStorage } from 'node:async_hooks';
import * as fc from 'fast-check';
import {
  DataSource,
  DeleteQueryBuilder,
  EntityManager,
  type EntitySubscriberInterface,
  type ObjectLiteral,
  QueryBuilder,
  Repository,
  SelectQueryBuilder,
  UpdateQueryBuilder,
} from 'typeorm';
import { ApplicationCode } from '../find-cache.fixture.js';
import { type Generated, keyOf, TENANTS } from './models.fixture.js';

type Builder = SelectQueryBuilder<ObjectLiteral>;
/** Adds the tenant's condition to a builder. */
type Restrict = (builder: Builder) => void;

export class Application extends ApplicationCode {
  /** The tenant of the current request. */
  tenant = TENANTS[0];
  /** The filter and `afterLoad` do nothing for the queries that run in this scope. */
  readonly unobserved = new AsyncLocalStorage<true>();
}

/** Runs instead of a method. `proceed` calls that method on the same object. */
type Wrapper = (this: never, proceed: (...args) => never, ...args) => unknown;

/** Wraps a method, which may be inherited, until the result is disposed. */
export function wrap(target: object, name: string, wrapper: Wrapper): Disposable {
  const own = Object.getOwnPropertyDescriptor(target, name);
  const parent = Object.getPrototypeOf(target);
  target[name] = function (this: never, ...args: unknown[]) {
    return wrapper.call(this, (own?.value ?? parent[name]).bind(this), ...args);
  };
  return {
    [Symbol.dispose]: () =>
      void (own ? Object.defineProperty(target, name, own) : Reflect.deleteProperty(target, name)),
  };
}

const restricting = (restrict: Restrict): Wrapper =>
  function (this: Builder, proceed, ...args) {
    restrict(this);
    return proceed(...args);
  };

function subclassOf(method: string, restrict: Restrict) {
  class TenantBuilder extends SelectQueryBuilder<ObjectLiteral> {}
  wrap(TenantBuilder.prototype, method, restricting(restrict));
  return TenantBuilder;
}

/** What a wrapper of `createQueryBuilder()` does with each builder. */
const DECORATORS = {
  condition: (_: string, restrict: Restrict) => (builder: Builder) => {
    restrict(builder);
    return builder;
  },
  subclass: (method: string, restrict: Restrict) => {
    const TenantBuilder = subclassOf(method, restrict);
    return (builder: Builder) => new TenantBuilder(builder);
  },
  prototype: (method: string, restrict: Restrict) => {
    const { prototype } = subclassOf(method, restrict);
    return (builder: Builder) => Object.setPrototypeOf(builder, prototype);
  },
  method: (method: string, restrict: Restrict) => (builder: Builder) => {
    wrap(builder, method, restricting(restrict));
    return builder;
  },
  proxy: (method: string, restrict: Restrict) => (builder: Builder) =>
    new Proxy(builder, {
      get(target, name, receiver) {
        const value = Reflect.get(target, name, receiver);
        if (name !== method) return value;
        return (...args: unknown[]) => {
          restrict(receiver);
          return value.apply(receiver, args);
        };
      },
    }),
};

/** The objects that have a `createQueryBuilder()`. */
const FACTORIES = {
  dataSource: (db: DataSource) => db,
  manager: (db: DataSource) => db.manager,
  repository: (db: DataSource) => db.getRepository('Sample'),
  'DataSource.prototype': () => DataSource.prototype,
  'EntityManager.prototype': () => EntityManager.prototype,
  'Repository.prototype': () => Repository.prototype,
};

const CLASSES = { QueryBuilder, SelectQueryBuilder, UpdateQueryBuilder, DeleteQueryBuilder };
export const USUAL_METHODS = [
  'getQuery',
  'getQueryAndParameters',
  'getMany',
  'getCount',
  'execute',
];

/** A method that runs during a query, which may be a protected one. */
function methodOf({ prototype }: { prototype: object }): fc.Arbitrary<string> {
  const names = [prototype, QueryBuilder.prototype]
    .flatMap((it) => Object.entries(Object.getOwnPropertyDescriptors(it)))
    .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
    .map(([name]) => name);
  const usual = names.filter((name) => USUAL_METHODS.includes(name));
  const steps = names.filter((name) =>
    /^(?:create|build|apply|load|execute|get|setFind)/.test(name),
  );
  return fc.oneof(fc.constantFrom(...usual), fc.constantFrom(...steps));
}

export const FILTERS = fc.record({
  place: fc.oneof(
    fc.record({
      factory: keyOf(FACTORIES),
      decorator: keyOf(DECORATORS),
      method: methodOf(SelectQueryBuilder),
    }),
    keyOf(CLASSES).chain((name) =>
      fc.record({ class: fc.constant(name), method: methodOf(CLASSES[name]) }),
    ),
  ),
  form: fc.constantFrom('parameter', 'literal', 'object'),
  /** The step before which the application installs the filter. Earlier steps fill the caches. */
  firstStep: fc.nat(1),
});
export type Filter = Generated<typeof FILTERS>;

export function installFilter(
  db: DataSource,
  filter: Filter,
  application: Application,
): Disposable {
  const { place, form } = filter;
  const addCondition: Restrict = (builder) => {
    const { mainAlias, queryType } = builder.expressionMap;
    if (!mainAlias?.hasMetadata || mainAlias.metadata.isJunction || queryType === 'insert') return;
    const { tenant } = application;
    application.call('filter', queryType, mainAlias.metadata.name, tenant);
    const column = queryType === 'select' ? `${builder.escape(mainAlias.name)}.tenant` : 'tenant';
    if (form === 'object') builder.andWhere({ tenant });
    else if (form === 'literal') builder.andWhere(`${column} = ${tenant}`);
    else builder.andWhere(`${column} = :tenant`, { tenant });
  };
  // Adding the condition can call the replaced method again.
  const restrict: Restrict = (builder) => {
    if (!application.unobserved.getStore()) application.unobserved.run(true, addCondition, builder);
  };
  if ('class' in place) {
    return wrap(CLASSES[place.class].prototype, place.method, restricting(restrict));
  }
  const decorate = DECORATORS[place.decorator](place.method, restrict);
  const factory = FACTORIES[place.factory](db);
  return wrap(factory, 'createQueryBuilder', (proceed, ...args) => decorate(proceed(...args)));
}

const WRITES = ['Insert', 'Update', 'Remove'];
const handling = (events: string[], handle: (name: string, event) => unknown) =>
  Object.fromEntries(events.map((name) => [name, (event) => handle(name, event)]));
const described = ({ metadata, entity }) => fc.stringify([metadata.name, entity]);

export const SUBSCRIBERS = {
  /** Collects the writes of a transaction, and publishes them after its commit. */
  outbox: (application) => ({
    ...handling(
      WRITES.map((it) => `after${it}`),
      (name, { queryRunner, metadata }) => {
        const message = `${name} ${metadata.name}`;
        if (queryRunner.isTransactionActive) (queryRunner.data.pending ??= []).push(message);
        else application.call('publish', [message]);
      },
    ),
    ...handling(['afterTransactionCommit', 'afterTransactionRollback'], (name, { queryRunner }) => {
      if (queryRunner.isTransactionActive) return;
      const messages = queryRunner.data.pending?.splice(0) ?? [];
      if (messages.length > 0) application.call(name, messages);
    }),
  }),
  writes: (application) =>
    handling(
      WRITES.flatMap((it) => [`before${it}`, `after${it}`]),
      (name, event) => void application.call(name, described(event)),
    ),
  transactions: (application) =>
    handling(
      ['Start', 'Commit', 'Rollback'].flatMap((it) => [
        `beforeTransaction${it}`,
        `afterTransaction${it}`,
      ]),
      (name) => void application.call(name),
    ),
  /** Changes the entities that are inserted and loaded. */
  tenant: (application) => ({
    beforeInsert({ entity, metadata }) {
      if (!metadata.isJunction) entity.tenant = application.tenant;
    },
    afterLoad(entity) {
      if (application.unobserved.getStore()) return;
      entity.isOwn = entity.tenant === application.tenant;
    },
  }),
  /** Queries with the event's manager, which must see the write. */
  counter: (application) => ({
    async afterInsert({ manager }) {
      application.call('count', await manager.count('Sample'));
    },
  }),
} satisfies Record<string, (application: Application) => EntitySubscriberInterface>;
