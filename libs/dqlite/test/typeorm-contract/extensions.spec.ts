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
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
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
        return wrap(() => method.apply(this, args), this, args);
      },
    };
    Object.defineProperty(target, name, { value, configurable: true, writable: true });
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

  it.each(Object.keys(EXTENSIONS))('run in a batch, or are refused: %s', async (name) => {
    const calls = (run) => ({
      select: (docs) => run(docs.createQueryBuilder('doc').orderBy('doc.id'), 'getMany'),
      update: (docs) => run(docs.createQueryBuilder().update({ views: 1 }).andWhere('id < 4')),
      delete: (docs) => run(docs.createQueryBuilder().delete().andWhere('id < 4')),
    });
    const alone = async (builder, method = 'execute') => {
      const result = await builder[method]();
      return result.affected ?? result;
    };
    const batched = async (builder, method) => {
      try {
        const [result] = await db.batch([builder]);
        return result.affected ?? result;
      } catch (error) {
        if (!/clone\(\); override that method/.test(error.message)) throw error;
        return alone(builder, method);
      }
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

  it('are refused if an insert would send statements that skip them', async () => {
    const columns = {
      id: { type: 'integer', primary: true },
      n: { type: 'integer', default: 1 },
    } as const;
    const entities = [new EntitySchema({ name: 'row', columns })];
    const { manager } = await databases.open({ entities });
    using patch = patcher();
    patch(QueryBuilder.prototype, 'getQueryAndParameters', (call) => call());

    await expect(manager.upsert('row', { id: () => '2 + 3' }, ['id'])).rejects.toThrow(
      'updateEntity(false)',
    );
    expect(await manager.count('row')).toBe(0);
  });
});
