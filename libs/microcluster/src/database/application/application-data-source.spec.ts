/** Tests when the application's statements reach the database, with complete applications on the embedded engine. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Injectable, type OnModuleInit } from '@nestjs/common';
import {
  BaseEntity,
  Column,
  DataSource,
  Entity,
  PrimaryGeneratedColumn,
  ViewColumn,
  ViewEntity,
  type MigrationInterface,
  type QueryRunner,
} from 'typeorm';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { MemberReset } from '../../cluster/removal/member-reset.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { TestApplication } from '../../module/application.fixture.js';
import type { ExternalUpdate } from '../../settings/schema-update.js';
import { generateKeyPair } from '../../state/certificates/generate.js';

/** Its amounts are euros in the first release, and cents in the second. */
@Entity({ name: 'sales' })
class Sale extends BaseEntity {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column({ type: 'integer' })
  amount!: number;
}

const LARGE_SALES = 'SELECT amount FROM sales WHERE amount > 100';

@ViewEntity({ name: 'large_sales', expression: LARGE_SALES })
class LargeSale {
  @ViewColumn()
  amount!: number;
}

class CreateLargeSales3 implements MigrationInterface {
  async up(db: QueryRunner): Promise<void> {
    await db.query(`CREATE VIEW "large_sales" AS ${LARGE_SALES}`);
    await db.query(
      `INSERT INTO "typeorm_metadata"("database", "schema", "table", "type", "name", "value") VALUES (NULL, NULL, NULL, ?, ?, ?)`,
      ['VIEW', 'large_sales', LARGE_SALES],
    );
  }
  async down(): Promise<void> {}
}

const createSales: ExternalUpdate = async ({ execute }) => {
  await execute('CREATE TABLE sales (id INTEGER PRIMARY KEY, amount INTEGER NOT NULL)');
};

class CountCents2 implements MigrationInterface {
  async up({ manager }: QueryRunner): Promise<void> {
    for (const sale of await manager.find(Sale)) {
      await manager.update(Sale, sale.id, { amount: sale.amount * 100 });
    }
  }
  async down(): Promise<void> {}
}

let stateDir: string;
beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'application-data-source-'));
});
afterEach(async () => {
  await rm(stateDir, { recursive: true, force: true });
});

/** The application with the given number of migrations. */
const release = (updates: 1 | 2, providers: (new (...args: never[]) => object)[] = []) =>
  TestApplication.create(
    { stateDir, entities: [Sale], migrations: [createSales, CountCents2].slice(0, updates) },
    { providers },
  );

const NOT_OPEN = { code: 'NOT_OPEN' };

async function within<T>(
  source: DataSource,
  work: (runner: QueryRunner) => Promise<T>,
): Promise<T> {
  const runner = source.createQueryRunner();
  try {
    return await work(runner);
  } finally {
    await runner.release();
  }
}

/** Every way to query the database. */
const queries: [string, (source: DataSource) => Promise<unknown>][] = [
  ['a repository', (source) => source.getRepository(Sale).count()],
  ['an active record', () => Sale.create({ amount: 500 }).save()],
  ['a statement', (source) => source.query('SELECT 1')],
  ['a transaction', (source) => source.transaction((manager) => manager.query('SELECT 1'))],
  ['a query runner', (source) => within(source, (runner) => runner.connect())],
  [
    'a stream',
    (source) => within(source, async (runner) => (await runner.stream('SELECT 1')).toArray()),
  ],
];

describe.each(queries)('%s', (_how, runQuery) => {
  it('is rejected before initialization and after removal', async () => {
    await using application = await release(1);
    await application.app.init();
    const source = application.app.get(DataSource);
    const rejection = { ...NOT_OPEN, message: expect.stringContaining('not yet initialized') };
    await expect(runQuery(source)).rejects.toMatchObject(rejection);
    expect(source.isInitialized).toBe(false);

    await application.bootstrap();
    await runQuery(source);
    expect(source.isInitialized).toBe(true);

    await application.app.get(MemberReset).run();
    await expect(runQuery(source)).rejects.toMatchObject(rejection);
    expect(source.isInitialized).toBe(false);
  });
});

it('aborts an open transaction when the member is removed', async () => {
  await using application = await release(1);
  await application.app.init();
  await application.bootstrap();
  const runner = application.app.get(DataSource).createQueryRunner();
  await runner.startTransaction();
  await runner.query('INSERT INTO sales (amount) VALUES (5)');

  await application.app.get(MemberReset).run();

  await expect(runner.query('SELECT 1')).rejects.toThrow('cancelled');
  await runner.release();
});

it('blocks a member that waits for an upgrade from using the old schema', async () => {
  @Injectable()
  class OpeningSale implements OnModuleInit {
    async onModuleInit(): Promise<void> {
      await Sale.create({ amount: 700 }).save();
    }
  }
  {
    await using old = await release(1);
    await old.app.init();
    await old.bootstrap();
    await Sale.create({ amount: 5 }).save();
    await addMember(old);
  }
  await using application = await release(2, [OpeningSale]);
  const started = application.app.init();
  const source = application.app.get(DataSource);
  const sell = () => Sale.create({ amount: 500 }).save();
  await expect
    .poll(() => sell().catch(String))
    .toMatch(/waiting for an upgrade: 1 cluster members have not yet received the update/);
  for (const [, runQuery] of queries)
    await expect(runQuery(source)).rejects.toMatchObject(NOT_OPEN);

  const { sql } = application.app.get(MemberRuntime).opened;
  await sql.run("UPDATE core_cluster_members SET schema_external = 2 WHERE name = 'c2'");
  application.app.get(UpgradeNotices).notify();
  await started;

  await sell();
  expect((await Sale.find()).map(({ amount }) => amount)).toEqual([500, 700, 500]);
});

describe('the schema', () => {
  it('supports views from a generated TypeORM migration', async () => {
    await using application = await TestApplication.create({
      stateDir,
      entities: [Sale, LargeSale],
      migrations: [createSales, CreateLargeSales3],
    });
    await application.app.init();
    await application.bootstrap();
    await Sale.insert([{ amount: 5 }, { amount: 500 }]);
    expect(await application.app.get(DataSource).getRepository(LargeSale).find()).toEqual([
      { amount: 500 },
    ]);
  });

  it("can be recreated in a test without losing the cluster's tables", async () => {
    await using application = await release(1);
    await application.app.init();
    await application.bootstrap();
    const source = application.app.get(DataSource);
    await Sale.create({ amount: 5 }).save();
    const updates = await source.query('SELECT * FROM schemas');

    await source.synchronize(true);

    expect(await Sale.count()).toBe(0);
    expect(await source.query('SELECT name FROM core_cluster_members')).toEqual([{ name: 'c1' }]);
    expect(await source.query('SELECT * FROM schemas')).toEqual(updates);
  });

  it('can only be changed by migrations outside tests', async () => {
    await using application = await release(1);
    await application.app.init();
    await application.bootstrap();
    const source = application.app.get(DataSource);
    for (const name of ['VITEST', 'JEST_WORKER_ID', 'NODE_TEST_CONTEXT', 'NODE_ENV']) {
      vi.stubEnv(name, undefined);
    }
    try {
      const rejection = /would change the schema under members.*use the migrations option/;
      await expect(source.synchronize()).rejects.toThrow(rejection);
      await expect(source.dropDatabase()).rejects.toThrow(rejection);
    } finally {
      vi.unstubAllEnvs();
    }
  });
});

it('has the class name DataSource, which other libraries rely on', async () => {
  await using application = await release(1);
  expect(application.app.get(DataSource).constructor.name).toBe('DataSource');
});

/** Adds a second, offline member on the same release. */
async function addMember({ app }: TestApplication): Promise<void> {
  const { certificate } = await generateKeyPair({ commonName: 'c2' });
  await app.get(DataSource).query(
    `INSERT INTO core_cluster_members
       (name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions)
       SELECT 'c2', ?, ?, schema_internal, schema_external, heartbeat, 'spare', api_extensions
       FROM core_cluster_members`,
    [await freeAddress(), certificate],
  );
}
