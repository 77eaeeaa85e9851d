#!/usr/bin/env node
/** The application under test. Its handlers run the workloads through the data source. */
import { appendFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Body, ConsoleLogger, Controller, Get, Inject, Module, Post } from '@nestjs/common';
import {
  ClusterState,
  CoreApi,
  MicroclusterModule,
  ServeUnix,
  runDaemon,
} from '@microcluster/nest';
import { DqliteDataSource } from '@microcluster/dqlite';
import { ChangesController, ChangesModule } from './changes.mjs';
import { codeOf, VERSION, writeBallast } from './common.mjs';
import { createLocalTables, LocalReadsController } from './local-reads.mjs';
import { createOptimisticTables, OptimisticController } from './optimistic.mjs';
import { ServicesController, ServicesModule } from './services.mjs';

const ACCOUNTS = 5;
const BALANCE = 100;
/** One transaction in this many commits by itself, so that both kinds wait in the same queue. */
const UNSHARED_INTERVAL = 5;

const MOVE = 'UPDATE "accounts" SET "balance" = "balance" + ? WHERE "id" = ?';
const ENTER_TRANSFER = 'INSERT INTO "ledger" ("id") VALUES (?)';
const LAST_TRANSFER = 'SELECT "id" FROM "ledger" ORDER BY "position" DESC LIMIT 1';

const { values: flags } = parseArgs({
  options: { 'state-dir': { type: 'string' }, heartbeat: { type: 'string' } },
});
const release = Number(process.env['FAULT_RELEASE'] ?? '1');
const readyTimeout = process.env['FAULT_READY_TIMEOUT_MS'];
const logger = new ConsoleLogger({ json: true, colors: false });

class CreateWorkloads {
  async up(runner) {
    await runner.query('CREATE TABLE "registers" ("key" TEXT PRIMARY KEY, "value" INTEGER)');
    await runner.query('CREATE TABLE "lists" ("key" TEXT PRIMARY KEY, "elements" TEXT)');
    await runner.query('CREATE TABLE "members_of_set" ("element" INTEGER PRIMARY KEY)');
    await runner.query('CREATE TABLE "ballast" ("id" INTEGER PRIMARY KEY, "content" BLOB)');
    await runner.query('CREATE TABLE "accounts" ("id" INTEGER PRIMARY KEY, "balance" INTEGER)');
    await runner.query('CREATE TABLE "ledger" ("position" INTEGER PRIMARY KEY, "id" INTEGER)');
    await runner.query('CREATE TABLE "counters" ("lock" TEXT PRIMARY KEY, "value" INTEGER)');
    await runner.query(
      `CREATE TABLE "lock_steps" ("position" INTEGER PRIMARY KEY,
         "lock" TEXT, "holder" INTEGER, "token" INTEGER, "step" TEXT, "value" INTEGER)`,
    );
    await runner.query(
      `CREATE TABLE "job_steps" ("position" INTEGER PRIMARY KEY,
         "step" TEXT, "run" TEXT, "job" INTEGER, "id" TEXT, "createdAt" INTEGER, "markers" INTEGER)`,
    );
    for (let id = 0; id < ACCOUNTS; id += 1) {
      await runner.query('INSERT INTO "accounts" VALUES (?, ?)', [id, BALANCE]);
    }
    await createLocalTables(runner);
    await createOptimisticTables(runner);
  }
  async down() {}
}

/** The migration of the next release. */
class NameOwners {
  async up(runner) {
    await runner.query('ALTER TABLE "accounts" ADD COLUMN "owner" TEXT');
  }
  async down() {}
}

/** Rolls a transaction back, and carries a result that the callback has derived from its reads. */
class Rejection extends Error {
  constructor(result) {
    super('The transaction was rejected');
    this.result = result;
  }
}

class WorkloadController {
  /** The number of transactions whose callback has ended, and that are waiting for their outcome. */
  pendingCommits = 0;
  transactions = 0;

  constructor(dataSource, state) {
    this.dataSource = dataSource;
    this.state = state;
  }

  nextCommitOptions() {
    this.transactions += 1;
    return this.transactions % UNSHARED_INTERVAL === 0 ? { sharedCommit: false } : {};
  }

  /** Runs `work` in a transaction. A `Rejection` becomes a result if `transaction()` reports it. */
  async transaction(work) {
    let isPending = false;
    const run = () =>
      this.dataSource.transaction((manager) =>
        work(manager).finally(() => {
          isPending = true;
          this.pendingCommits += 1;
        }),
      );
    try {
      return await this.dataSource.withOptions(this.nextCommitOptions(), run);
    } catch (error) {
      if (error instanceof Rejection) return error.result;
      throw error;
    } finally {
      if (isPending) this.pendingCommits -= 1;
    }
  }

  register({ kind, key, value, expected, consistency, inTransaction }) {
    const run = async (executor) => {
      if (kind === 'write') {
        await executor.query(
          'INSERT INTO "registers" VALUES (?, ?) ON CONFLICT DO UPDATE SET "value" = excluded."value"',
          [key, value],
        );
        return null;
      }
      if (kind === 'swap') {
        const swapped = await executor.query(
          'UPDATE "registers" SET "value" = ? WHERE "key" = ? AND "value" = ?',
          [value, key, expected],
        );
        if (inTransaction && swapped !== 1) throw new Rejection(false);
        return swapped === 1;
      }
      const rows = await executor.query('SELECT "value" FROM "registers" WHERE "key" = ?', [key]);
      return rows[0]?.value ?? null;
    };
    return this.dataSource.withOptions({ consistency }, () =>
      inTransaction ? this.transaction(run) : run(this.dataSource),
    );
  }

  lists({ steps, consistency, mode }) {
    const run = async (manager) => {
      const seen = [];
      for (const { kind, key, value } of steps) {
        if (kind === 'append') {
          await manager.query(
            `INSERT INTO "lists" VALUES (?1, ?2)
             ON CONFLICT DO UPDATE SET "elements" = "elements" || ',' || excluded."elements"`,
            [key, String(value)],
          );
          seen.push(null);
        } else {
          const rows = await manager.query('SELECT "elements" FROM "lists" WHERE "key" = ?', [key]);
          seen.push(rows.length === 0 ? [] : rows[0].elements.split(',').map(Number));
        }
      }
      if (mode === 'reject') throw new Rejection(seen);
      return seen;
    };
    if (mode === 'snapshot') return this.dataSource.readTransaction(run, { consistency });
    return this.dataSource.withOptions({ consistency }, () => this.transaction(run));
  }

  async bank({ kind, form, id, from, to, amount }) {
    if (kind === 'read') return this.balances(this.dataSource);
    if (kind === 'ledger') {
      const rows = await this.dataSource.withOptions({ consistency: 'linearizable' }, () =>
        this.dataSource.query('SELECT "id" FROM "ledger" ORDER BY "position"'),
      );
      return rows.map((row) => row.id);
    }
    if (form !== 'transaction') return this.transferInBatch({ form, id, from, to, amount });
    return this.transaction(async (manager) => {
      const hasOverlapped = this.pendingCommits > 0;
      const balances = await this.balances(manager);
      const [last] = await manager.query(LAST_TRANSFER);
      const receipt = { isAccepted: balances[from] >= amount, after: last?.id ?? 0, hasOverlapped };
      if (!receipt.isAccepted) throw new Rejection(receipt);
      await manager.query(MOVE, [-amount, from]);
      await manager.query(MOVE, [amount, to]);
      await manager.query(ENTER_TRANSFER, [id]);
      return receipt;
    });
  }

  /** The debit is in the middle, so a rejected batch has one write to undo and one that must not follow. */
  async transferInBatch({ form, id, from, to, amount }) {
    const reads = form === 'reading-batch' ? [{ sql: LAST_TRANSFER }] : [];
    const statements = [
      ...reads,
      { sql: MOVE, parameters: [amount, to], expectAffected: 1 },
      {
        sql: `${MOVE} AND "balance" >= ?`,
        parameters: [-amount, from, amount],
        expectAffected: 1,
      },
      { sql: ENTER_TRANSFER, parameters: [id] },
    ];
    try {
      const [{ records }] = await this.dataSource.batch(statements, this.nextCommitOptions());
      return { isAccepted: true, ...(reads.length > 0 && { after: records[0]?.id ?? 0 }) };
    } catch (error) {
      if (codeOf(error) === 'UNEXPECTED_ROW_COUNT') return { isAccepted: false };
      throw error;
    }
  }

  async balances(executor) {
    const rows = await executor.query('SELECT "balance" FROM "accounts" ORDER BY "id"');
    return rows.map(({ balance }) => balance);
  }

  set({ kind, element, consistency }) {
    return this.dataSource.withOptions({ consistency }, async () => {
      if (kind === 'add') {
        await this.dataSource.query('INSERT INTO "members_of_set" VALUES (?)', [element]);
        return null;
      }
      const rows = await this.dataSource.query('SELECT "element" FROM "members_of_set"');
      return rows.map((row) => row.element);
    });
  }

  async ballast({ bytes }) {
    await writeBallast(this.dataSource, bytes);
    return null;
  }

  /** Blocks the event loop, like a long computation. */
  stall({ milliseconds }) {
    const end = performance.now() + milliseconds;
    while (performance.now() < end);
    return null;
  }

  /**
   * Reads the schema versions of the database and the members. The read is linearizable because the watcher queries any
   * member.
   */
  async schema() {
    const rows = await this.dataSource.withOptions({ consistency: 'linearizable' }, () =>
      this.dataSource.query(
        `SELECT '' AS "name",
           (SELECT max("version") FROM "schemas" WHERE "type" = 0) AS "internal",
           (SELECT max("version") FROM "schemas" WHERE "type" = 1) AS "external"
         UNION ALL
         SELECT "name", "schema_internal", "schema_external" FROM "core_cluster_members"
         WHERE "role" <> 'PENDING'`,
      ),
    );
    const [{ internal, external }] = rows;
    return {
      database: { internal, external },
      members: rows.filter(({ name }) => name !== ''),
    };
  }

  /** The wall clocks of this daemon and of the leader's database process, in milliseconds since 1970. */
  async clocks() {
    const [{ database }] = await this.dataSource.query(
      `SELECT (julianday('now') - 2440587.5) * 86400000 AS "database"`,
    );
    return { daemon: Date.now(), database };
  }

  async nodes() {
    const [leader, nodes] = await Promise.all([
      this.state.leaderAddress(),
      this.state.databaseMembers(),
    ]);
    return { leader, nodes: nodes.map(({ address, role }) => ({ address, role })) };
  }
}

/** Decorators, applied without a compiler. */
Inject(DqliteDataSource)(WorkloadController, undefined, 0);
Inject(ClusterState)(WorkloadController, undefined, 1);
const QUERIES = ['schema', 'clocks', 'nodes'];
for (const name of ['register', 'lists', 'bank', 'set', 'ballast', 'stall', ...QUERIES]) {
  const descriptor = Object.getOwnPropertyDescriptor(WorkloadController.prototype, name);
  if (QUERIES.includes(name)) {
    Get(name)(WorkloadController.prototype, name, descriptor);
  } else {
    Body()(WorkloadController.prototype, name, 0);
    Post(name)(WorkloadController.prototype, name, descriptor);
  }
}
Controller('1.0/workload')(WorkloadController);
CoreApi()(WorkloadController);
ServeUnix()(WorkloadController);

const note = (hook, about = '') => {
  const file = process.env['FAULT_HOOK_LOG'];
  if (file !== undefined) appendFileSync(file, `${JSON.stringify({ hook, about })}\n`);
};

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir: flags['state-dir'],
      version: `${VERSION}.0.0`,
      logger,
      heartbeatIntervalMs: Number.parseInt(flags.heartbeat ?? '500', 10),
      ...(readyTimeout !== undefined && { timeouts: { ready: Number(readyTimeout) } }),
      migrations: [CreateWorkloads, NameOwners].slice(0, release),
      typeorm: { sharedCommit: true },
      hooks: {
        start: () => note('start'),
        preInit: () => note('preInit'),
        postBootstrap: () => note('postBootstrap'),
        preJoin: () => note('preJoin'),
        postJoin: () => note('postJoin'),
        newMember: (_context, member) => note('newMember', member.name),
        preRemove: () => note('preRemove'),
        postRemove: () => note('postRemove'),
      },
      servers: {
        workload: {
          coreApi: true,
          serveUnix: true,
          resources: [
            WorkloadController,
            LocalReadsController,
            OptimisticController,
            ServicesController,
            ChangesController,
          ],
        },
      },
    }),
    ServicesModule,
    ChangesModule,
  ],
  controllers: [WorkloadController, LocalReadsController, OptimisticController],
})(ApplicationModule);

await runDaemon(ApplicationModule, { logger });
