/** One process of the shop: a member if the settings have `stateDir`, and otherwise plain Nest on PostgreSQL. */
import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { serveCalls } from './remote-calls.mjs';
import {
  ClusterShopController,
  CreateShop1700000000000,
  PostgresShopController,
  entities,
  fill,
  totalsOf,
} from './shop-controller.mjs';

/** More than the clients of one process, so that no request waits for a connection. */
const POOL_SIZE = 20;

const { host, port, stateDir, options } = JSON.parse(process.argv[2]);
const migrations = [CreateShop1700000000000];
const logger = ['error'];

let application;
let lostLeases;

const dataSource = stateDir === undefined ? await startOnPostgres() : await startMember();
serveCalls({
  fill: () => fill(dataSource),
  totals: () => totalsOf(dataSource),
  async setConsistency(consistency) {
    dataSource.setOptions({ consistency });
    // Local reads never go backwards, so all later ones see the rows that another member has inserted.
    if (consistency === 'local')
      await dataSource.withOptions({ maxStalenessMs: 0 }, () => totalsOf(dataSource));
  },
  stats: () => dataSource.driver.engine.stats,
  disruptions,
  // V8 writes the profile of `node --cpu-prof` only if the process exits by itself.
  exit: () => process.exit(),
});

async function startMember() {
  const { MicroclusterModule, runDaemon } = await import('@microcluster/nest');
  const { maxWriteWaitMs, ...others } = options;
  const serverConfig = { address: `${host}:${port}` };
  const cluster = MicroclusterModule.forRoot({
    ...others,
    stateDir,
    version: '1.0.0',
    entities,
    migrations,
    typeorm: { sharedCommit: true },
    servers: { web: { public: true, tls: false, serverConfig, maxWriteWaitMs } },
  });
  const imports = [cluster];
  if (maxWriteWaitMs !== undefined) {
    const { ClusterLocksModule } = await import('@microcluster/services/locks');
    imports.push(ClusterLocksModule.forRoot());
  }
  await runDaemon(moduleWith(imports, ClusterShopController), {
    logger,
    configure: (app) => void (application = app),
  });
  return application.get(DataSource);
}

/** Counts since the first call, from which on this member holds a lock. */
async function disruptions() {
  const { Metrics } = await import('@microcluster/nest');
  if (lostLeases === undefined) {
    lostLeases = 0;
    void holdLock();
  }
  const metrics = await application.get(Metrics).text();
  const [, leaderChanges] = /^microcluster_leader_changes_total (\d+)/m.exec(metrics);
  return { lostLeases, leaderChanges: Number(leaderChanges) };
}

async function holdLock() {
  const { Locks } = await import('@microcluster/services/locks');
  for (; ; lostLeases += 1) {
    await application.get(Locks).withLock(String(port), ({ signal }) => once(signal, 'abort'));
  }
}

async function startOnPostgres() {
  const common = {
    type: 'postgres',
    poolSize: POOL_SIZE,
    // Keeps the connections open between measurements.
    extra: { idleTimeoutMillis: 0 },
    entities,
  };
  const { DATABASE_URL, LOCAL_DATABASE_URL } = process.env;
  const primary = TypeOrmModule.forRoot({
    ...common,
    url: DATABASE_URL,
    migrations,
    migrationsRun: true,
  });
  const local = TypeOrmModule.forRoot({ ...common, url: LOCAL_DATABASE_URL, name: 'local' });
  const shop = moduleWith([primary, local], PostgresShopController);
  const app = await NestFactory.create(shop, new FastifyAdapter(), { logger });
  await app.listen(port, host);
  return app.get(DataSource);
}

function moduleWith(imports, controller) {
  class ShopModule {}
  Module({ imports, controllers: [controller] })(ShopModule);
  return ShopModule;
}
