/** A watched table, a cache that follows it on each member, and a reconciler that copies its rows to a file. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Body, Controller, Inject, Module, Post } from '@nestjs/common';
import { DqliteDataSource } from '@microcluster/dqlite';
import { CoreApi, MicroclusterModule, OnDatabaseOpen, ServeUnix } from '@microcluster/nest';
import {
  ChangeFeed,
  ClusterChangesModule,
  Reconcile,
  watchTable,
} from '@microcluster/services/changes';
import { EntitySchema, In } from 'typeorm';
import { decorate, record, SLOWDOWN, VERSION } from './common.mjs';

const Row = new EntitySchema({
  name: 'watched',
  columns: { id: { type: Number, primary: true }, value: { type: Number } },
});

const WRITES = {
  put: 'INSERT INTO watched VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = ?2',
  update: 'UPDATE watched SET value = ?2 WHERE id BETWEEN ?1 AND ?1 + 2',
  delete: 'DELETE FROM watched WHERE id = ?1 AND value <> ?2',
  // Each broken row is retried forever, and each retry writes.
  touchBroken: `WITH RECURSIVE n (id) AS (SELECT -1 UNION ALL SELECT id - 1 FROM n WHERE id > ?1 / ${SLOWDOWN})
    REPLACE INTO watched SELECT id, ?2 FROM n`,
};
/** Describes the reconciler's remaining work, except for the broken rows. */
const UNFINISHED = `SELECT format('row %s is %s after %d attempts, due in %d s: %s', data ->> 'key', state, attempts, run_at / 1000 - unixepoch(), error) AS work
    FROM cluster_jobs WHERE name GLOB 'reconcile:*' AND state <> 'completed' AND data ->> 'key' NOT GLOB '-*'
  UNION ALL SELECT 'a listing is due' FROM cluster_reconcilers WHERE state ->> 'listedTo' IS NOT NULL OR state ->> 'listedAt' IS NULL
  UNION ALL SELECT member || ' has a new release' FROM cluster_reconciler_releases WHERE is_new LIMIT 10`;
/** A client's watch is short, so that it soon resumes on another member. */
const FOLLOW_MS = 300;
const RETRY_MS = 200;
/** Leaves time for a change between a run's read and its end. */
const RECONCILE_MS = 30;
const TIMEOUT_MS = 2_000;
/** The share of the runs for healthy rows that throw, and that hang until their timeout. */
const [FAILING_SHARE, HANGING_SHARE] = [0.1, 0.02];

/** What the reconciler makes of a value. Each version has another result. */
const resultOf = (value) => value * 10 + VERSION;

class Changes {
  /** @type {Record<number, number>} */
  cache = {};

  /**
   * @param {DqliteDataSource} dataSource
   * @param {ChangeFeed} feed
   */
  constructor(dataSource, feed) {
    this.dataSource = dataSource;
    this.feed = feed;
  }

  /** @param {import('@microcluster/services/changes').ReconcileRequest} request */
  async reconcile({ key, signal, assertHeld }) {
    if (key.id < 0 || Math.random() < HANGING_SHARE)
      await sleep(2 * TIMEOUT_MS, undefined, { signal });
    if (Math.random() < FAILING_SHARE) throw new Error('The device has not responded');
    const seen = await this.dataSource.transaction(async (manager) => {
      await assertHeld();
      const row = await manager.findOneBy(Row, key);
      return {
        id: key.id,
        value: row && resultOf(row.value),
        at: Number(process.hrtime.bigint()) / 1e6,
      };
    });
    record({ kind: 'reconciled', ...seen });
    await sleep(RECONCILE_MS);
  }

  /** @param {import('@microcluster/nest').HookContext} context */
  startCache({ signal }) {
    void this.keepCache(signal);
  }

  /** After an error, it resumes from its cursor. A reset would hide a missed change. */
  async keepCache(signal) {
    for (let after; !signal.aborted; await sleep(RETRY_MS)) {
      try {
        for await (const batch of this.feed.watch(Row, { after, signal })) {
          const { cursor, isReset, ids, rows } = await this.load(batch);
          for (const id of ids) delete this.cache[id];
          this.cache = Object.assign(isReset ? {} : this.cache, rows);
          after = cursor;
        }
      } catch {
        // The member has no quorum, or is shutting down.
      }
    }
  }

  async write({ statement, id, value }) {
    await this.dataSource.query(WRITES[statement], [id, value]);
    return { kind: 'written' };
  }

  async follow({ after }) {
    const signal = AbortSignal.timeout(FOLLOW_MS);
    try {
      for await (const batch of this.feed.watch(Row, { after, signal }))
        return await this.load(batch);
    } catch (error) {
      if (error !== signal.reason) throw error;
    }
    return { kind: 'timeout' };
  }

  read() {
    return this.dataSource.withOptions({ consistency: 'linearizable' }, async () => {
      const unfinished = (await this.dataSource.query(UNFINISHED)).map(({ work }) => work);
      const table = await this.rows({});
      const healthy = Object.entries(table).filter(([id]) => Number(id) >= 0);
      const results = Object.fromEntries(healthy.map(([id, value]) => [id, resultOf(value)]));
      return { kind: 'read', table, results, cache: this.cache, unfinished };
    });
  }

  async load({ cursor, reset: isReset = false, keys = [] }) {
    const ids = keys.map(({ id }) => id);
    const rows = await this.rows(isReset ? {} : { id: In(ids) });
    return { kind: 'batch', cursor, isReset, ids, rows };
  }

  async rows(where) {
    const rows = await this.dataSource.manager.findBy(Row, where);
    return Object.fromEntries(rows.map(({ id, value }) => [id, value]));
  }
}
Inject(DqliteDataSource)(Changes, undefined, 0);
Inject(ChangeFeed)(Changes, undefined, 1);
decorate(Changes, 'reconcile', Reconcile(Row, { concurrency: 8, timeoutMs: TIMEOUT_MS }));
decorate(Changes, 'startCache', OnDatabaseOpen());

export class ChangesController {
  /** @param {Changes} calls */
  constructor(calls) {
    this.calls = calls;
  }

  /** @param {import('../workloads/changes.js').ChangesCall} call */
  changes(call) {
    return this.calls[call.kind](call);
  }
}
Inject(Changes)(ChangesController, undefined, 0);
Body()(ChangesController.prototype, 'changes', 0);
decorate(ChangesController, 'changes', Post('changes'));
Controller('1.0/workload')(ChangesController);
CoreApi()(ChangesController);
ServeUnix()(ChangesController);

export class ChangesModule {}
Module({
  imports: [
    ClusterChangesModule.forRoot(),
    MicroclusterModule.forFeature({
      name: 'watched',
      entities: [Row],
      migrations: [
        (sql) => sql.execute('CREATE TABLE watched (id INTEGER PRIMARY KEY, value INTEGER)'),
        watchTable('watched'),
      ],
    }),
  ],
  controllers: [ChangesController],
  providers: [Changes],
})(ChangesModule);
