/** Contract: the application's code on the path of a query runs as on better-sqlite3, or the call is refused. */
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import {
  DataSource,
  EntityManager,
  EntitySchema,
  InsertQueryBuilder,
  JsonContains,
  type ObjectLiteral,
  QueryBuilder,
  SelectQueryBuilder,
  UpdateQueryBuilder,
} from 'typeorm';
import { afterAll, assert, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { originalMethods } from '../../src/typeorm/compat/original-methods.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { CALLS, ENTITIES, EXTENSIONS, type Patch, request, RESET } from './extensions.fixture.js';

/** Patches with method syntax and the original's name, which makes the result hard to tell from the original. */
function patcher(): Patch & Disposable {
  const undo = new DisposableStack();
  const patch: Patch = (target, name, wrap) => {
    const [previous, method] = [Object.getOwnPropertyDescriptor(target, name), target[name]];
    const { [name]: value } = {
      [name](...args) {
        return typeof wrap === 'function' && wrap(() => method.apply(this, args), this, args);
      },
    };
    const property = typeof wrap === 'function' ? { value, writable: true } : wrap;
    Object.defineProperty(target, name, { ...property, configurable: true });
    undo.defer(() =>
      previous ? Object.defineProperty(target, name, previous) : delete target[name],
    );
  };
  return Object.assign(patch, { [Symbol.dispose]: () => undo.dispose() });
}

/** The result of each call for two tenants, and the rows that it leaves. */
async function outcomesOf(db: DataSource, calls = CALLS): Promise<Record<string, unknown>> {
  const outcomes = {};
  const reset = async () => {
    for (const sql of RESET) await db.query(sql);
  };
  await reset();
  for (const [name, call] of Object.entries(calls)) {
    for (request.tenant of ['red', 'blue']) {
      const result = await call(db.getRepository('doc')).catch((error) => error.name);
      outcomes[`${name} as ${request.tenant}`] = [result];
      if (!/save|update|delete|insert/i.test(name)) continue;
      const rows = await db.query('SELECT id, tenant, views, deleted IS NULL AS kept FROM doc');
      outcomes[`${name} as ${request.tenant}`].push(rows);
      await reset();
    }
  }
  return outcomes;
}

const [embedded] = ENGINES;

describe("an application's extensions", () => {
  const databases = databasesOn(embedded);
  const oracle = new DataSource({
    type: 'better-sqlite3',
    database: ':memory:',
    entities: ENTITIES,
    synchronize: true,
  });
  let db: DqliteDataSource;

  beforeAll(async () => {
    await oracle.initialize();
    db = await databases.open({ entities: ENTITIES });
    // Fill the caches.
    await outcomesOf(db);
  });
  afterAll(() => oracle.destroy());

  async function extended<T>(source: DataSource, name: string, work: () => Promise<T>) {
    using patch = patcher();
    EXTENSIONS[name](patch, source);
    return await work();
  }

  it.each(Object.keys(EXTENSIONS))('run as on better-sqlite3: %s', async (name) => {
    const expected = await extended(oracle, name, () => outcomesOf(oracle));

    expect(await extended(db, name, () => outcomesOf(db))).toEqual(expected);
  });

  it.each(Object.keys(EXTENSIONS))('run in a batch: %s', async (name) => {
    const rawMethod = name.endsWith('execute()') ? 'execute' : 'getRawMany';
    const calls = (run) => ({
      select: (docs) => run(docs.createQueryBuilder('doc').orderBy('doc.id'), 'getMany'),
      raw: (docs) =>
        run(docs.createQueryBuilder('doc').select('doc.id', 'id').orderBy('id'), rawMethod),
      update: (docs) => run(docs.createQueryBuilder().update({ views: 1 }).andWhere('id < 4')),
      delete: (docs) => run(docs.createQueryBuilder().delete().andWhere('id < 4')),
    });
    const alone = async (builder, method = 'execute') => {
      const result = await builder[method]();
      return result.affected ?? result;
    };
    const batched = async (builder) => {
      const [result] = await db.batch([builder]);
      return result.affected ?? result;
    };
    const expected = await extended(oracle, name, () => outcomesOf(oracle, calls(alone)));

    expect(await extended(db, name, () => outcomesOf(db, calls(batched)))).toEqual(expected);
  });

  it.each(Object.keys(EXTENSIONS).filter((name) => /subclass|proxy|proto|transact/.test(name)))(
    "keep the data source's checks: %s",
    async (name) => {
      const where = { tenant: JsonContains({}) };
      const builder = () => db.getRepository('doc').createQueryBuilder('doc');
      const uses = [
        () => db.createQueryBuilder('doc', 'doc').where(where),
        () => builder().where(where),
        () => builder().setFindOptions({ where }),
        () => builder().clone().where(where),
        () => builder().subQuery().from('doc', 'doc').where(where),
        () => builder().update().where(where),
        () => builder().delete().where(where),
        () => builder().softDelete().where(where),
        () => builder().distinctOn(['doc.id']).getQuery(),
      ];

      await extended(db, name, async () => {
        for (const use of uses) expect(use).toThrow(/JsonContains|DISTINCT ON/);
      });
    },
  );

  it('run if they were installed before the package was loaded', async () => {
    using patch = patcher();
    EXTENSIONS["SelectQueryBuilder's getQuery()"](patch, db);
    vi.resetModules();
    onTestFinished(() => void vi.resetModules());
    const loaded = await import('../../src/typeorm/data-source.js');
    const { SqliteEngine } = await import('../../src/engine/sqlite/sqlite-engine.js');
    await using folder = await mkdtempDisposable(`${tmpdir()}/microcluster-extensions-`);
    const engine = new SqliteEngine({ file: `${folder.path}/test.sqlite` });
    const late = new loaded.DqliteDataSource({ engine, entities: ENTITIES, synchronize: true });
    await late.initialize();

    const outcomes = await outcomesOf(late).finally(() => late.destroy());

    expect(outcomes).toEqual(await outcomesOf(oracle));
  });

  it('see the earlier statements of a batch', async () => {
    for (const sql of RESET) await db.query(sql);
    using patch = patcher();
    patch(UpdateQueryBuilder.prototype, 'execute', async (call, builder) => {
      builder.set({ views: await builder.queryRunner.manager.count('doc') });
      return call();
    });
    const builder = () => db.createQueryBuilder('doc', 'doc');

    await db.batch([builder().delete().where('id > 1'), builder().update()]);

    expect(await db.query('SELECT views FROM doc')).toEqual([{ views: 1 }]);
  });

  it('get the state that a builder had when it was added, and leave the builder unchanged', async () => {
    for (const sql of RESET) await db.query(sql);
    using patch = patcher();
    patch(QueryBuilder.prototype, 'getQueryAndParameters', (call) => call());
    const ids = db.createQueryBuilder('doc', 'doc').select('doc.id', 'id').where('doc.id = :id');
    const builder = db.createQueryBuilder().update('doc').addCommonTableExpression(ids, 'ids');
    builder.where('id IN ids');

    await db.optimisticTransaction((_, writes) => {
      for (const id of [1, 2]) {
        ids.setParameters({ id });
        writes.add(builder.set({ views: id }));
      }
    });
    ids.setParameters({ id: 3 });
    await builder.execute();

    const rows = await db.query('SELECT views FROM doc ORDER BY id');
    expect(rows.map(({ views }) => views)).toEqual([1, 2, 2, 0]);
  });

  it('get the private state that their own clone() has copied when they were added', async () => {
    class Scoped extends UpdateQueryBuilder<ObjectLiteral> {
      #id = 0;

      only(id: number) {
        this.#id = id;
        return this;
      }

      override clone() {
        return super.clone().only(this.#id);
      }

      override execute() {
        this.where({ id: this.#id });
        return super.execute();
      }
    }
    for (const sql of RESET) await db.query(sql);
    const builder = new Scoped(db.createQueryBuilder().update('doc', { views: 1 }));

    await Promise.all([1, 2].map((id) => db.batch([builder.only(id)])));

    expect(await db.query('SELECT id FROM doc WHERE views = 1')).toEqual([{ id: 1 }, { id: 2 }]);
  });

  it('are refused if two batches run the same builder at once', async () => {
    using patch = patcher();
    const builder = db.createQueryBuilder('doc', 'doc');
    patch(builder, 'getMany', () => db.batch([builder]));

    await expect(db.batch([builder])).rejects.toThrow('pass a new builder');
  });

  it('can wrap the functions of the data source in a proxy', async () => {
    const proxy = new Proxy(db, {
      get: (target, name, self) =>
        typeof target[name] === 'function' ? target[name].bind(self) : target[name],
    });

    expect(await proxy.createQueryBuilder('doc', 'doc').where('id = 0').getMany()).toEqual([]);
  });

  it('can extend QueryBuilder itself', async () => {
    class Custom extends QueryBuilder<ObjectLiteral> {
      getQuery() {
        return `${this.createComment()}SELECT 1 AS one`;
      }
    }

    expect(await new Custom(db).execute()).toEqual([{ one: 1 }]);
  });

  it('run if the process forbids code generation', () => {
    vi.stubGlobal('Function', new Proxy(Function, { construct: () => assert.fail('Forbidden') }));
    onTestFinished(() => void vi.unstubAllGlobals());
    const isOriginal = originalMethods([QueryBuilder], ['clone']);

    expect(isOriginal(QueryBuilder.prototype)).toBe(true);
    expect(isOriginal({ clone() {} })).toBe(false);
  });

  it('are refused if they change portedFrom after the construction', () => {
    expect(() => db.setOptions({ portedFrom: 'postgres' } as object)).toThrow('constructor');
  });

  it('leave the builders of other data sources unchanged', () => {
    const builder = oracle.createQueryBuilder();

    expect(Object.getPrototypeOf(builder)).toBe(SelectQueryBuilder.prototype);
    expect(Object.keys(builder)).toEqual(Object.keys(db.createQueryBuilder()));
  });

  it('are refused if they replace the prototype of a builder that writes', async () => {
    class Custom extends UpdateQueryBuilder<ObjectLiteral> {}
    const builder = db.createQueryBuilder().update('doc', { views: 1 });

    await expect(Object.setPrototypeOf(builder, Custom.prototype).execute()).rejects.toThrow(
      'new YourBuilder(builder)',
    );
  });

  it.each([
    ['transaction', () => db.manager],
    ['escapeQueryWithParameters', () => db.driver],
    ['startTransaction', () => db.createQueryRunner()],
  ])('are refused if they replace %s(), which the data source implements', async (name, create) => {
    // TypeORM's prototype is the last one that has the method.
    let prototype: object = create();
    while (name in Object.getPrototypeOf(prototype)) prototype = Object.getPrototypeOf(prototype);
    using patch = patcher();
    patch(prototype, name, (call) => call());

    await expect(db.transaction((manager) => manager.count('doc'))).rejects.toThrow(
      `Replacing ${name}() in the class`,
    );
  });

  it('run if they wrap transaction() on the instance, or the methods that OpenTelemetry wraps', async () => {
    using patch = patcher();
    const called: string[] = [];
    const trace = (target: object, name: string) =>
      patch(target, name, (call) => (called.push(name), call()));
    trace(db.manager, 'transaction');
    trace(DataSource.prototype, 'query');
    trace(SelectQueryBuilder.prototype, 'getMany');
    for (const name of ['save', 'find', 'increment']) trace(EntityManager.prototype, name);

    await db.transaction(async (manager) => {
      await manager.query('SELECT 1');
      await manager.find('doc');
      await manager.increment('doc', { id: 0 }, 'views', 1);
      await manager.save('doc', []);
    });

    expect(called).toEqual(['transaction', 'query', 'find', 'getMany', 'increment', 'save']);
  });

  it('are refused if an override would hide one of their methods', () => {
    class Custom extends InsertQueryBuilder<ObjectLiteral> {
      describe() {}
    }

    expect(() => new Custom(db)).toThrow("'describe' of Custom");
  });

  it('are refused if one of their fields would hide a method of an override', async () => {
    class Custom extends InsertQueryBuilder<ObjectLiteral> {
      complete = false;
    }
    const builder = new Custom(db.createQueryBuilder().insert()).into('doc');

    await expect(builder.values({ id: 20, tenant: '' }).execute()).rejects.toThrow(
      "'complete' of Custom",
    );
  });

  it("do not count their own statements for a batch's expectAffected", async () => {
    const columns = { id: { type: 'integer', primary: true } } as const;
    const source = await databases.open({ entities: [new EntitySchema({ name: 'row', columns })] });
    await source.query('CREATE TABLE audit (n)');
    await source.manager.insert('row', { id: 1 });
    const remove = (id: number) => {
      const query = source.createQueryBuilder().delete().from('row').where({ id });
      const { execute } = query;
      query.execute = async function () {
        await this.queryRunner.query('INSERT INTO audit VALUES (1)');
        return execute.call(this);
      };
      return source.batch([{ query, expectAffected: 1 }]);
    };

    await expect(remove(2)).rejects.toMatchObject({ code: 'UNEXPECTED_ROW_COUNT' });
    await remove(1);

    expect(await source.query('SELECT n FROM audit')).toEqual([{ n: 1 }]);
  });

  it('run for each statement of an insert that is rebuilt', async () => {
    const columns = {
      id: { type: 'integer', primary: true, generated: true },
      n: { type: 'integer', default: 1 },
    } as const;
    const entities = [new EntitySchema({ name: 'row', columns })];
    const { manager } = await databases.open({ entities });
    using patch = patcher();
    patch(InsertQueryBuilder.prototype, 'getQueryAndParameters', (call) => {
      const [sql, values] = call() as [string, unknown[]];
      return [sql.replaceAll(', 2)', ', 3)'), values];
    });

    const mixed = await manager.upsert('row', [{ id: 4, n: 2 }, { n: 2 }], ['id']);
    const computed = await manager.upsert('row', { id: () => '2 + 5', n: 2 }, ['id']);

    const rows = [4, 5, 7].map((id) => ({ id, n: 3 }));
    expect([...mixed.generatedMaps, ...computed.generatedMaps]).toEqual(rows);
  });

  it('are refused if an insert would send statements that skip them', async () => {
    const columns = {
      id: { type: 'integer', primary: true },
      n: { type: 'integer', default: 1 },
    } as const;
    const entities = [new EntitySchema({ name: 'row', columns })];
    const { manager } = await databases.open({ entities });
    using patch = patcher();
    patch(InsertQueryBuilder.prototype, 'createValuesExpression', (call) => call());

    await expect(manager.upsert('row', { id: () => '2 + 3' }, ['id'])).rejects.toThrow(
      'updateEntity(false)',
    );
    expect(await manager.count('row')).toBe(0);
  });
});
