/** The application's side of the local workload. `history/local-reads.ts` describes the calls and the data. */
import { AsyncResource } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { Body, Controller, Inject, Post } from '@nestjs/common';
import { CoreApi, ServeUnix } from '@microcluster/nest';
import { DqliteDataSource } from '@microcluster/dqlite';
import { codeOf, decorate, writeBallast } from './common.mjs';

const SLOTS = 8;
/** Gives each slot its own page, so that a read needs pages that different commits have written. */
const PADDING_BYTES = 3000;
/** More than the 1,000 pages after which a node checkpoints. */
const CHECKPOINT_BYTES = 5 * 2 ** 20;
const REPLICATION_TIMEOUT_MS = 20_000;
const POLL_MS = 50;

const APPEND = 'INSERT INTO "local_log" ("id") VALUES (?)';
const LENGTH = 'SELECT coalesce(max("position"), 0) AS "length" FROM "local_log"';
const SNAPSHOT = `SELECT "id", (${LENGTH}) AS "length" FROM "local_slots" ORDER BY "slot"`;
const UNBOUNDED = { consistency: 'local', maxStalenessMs: Infinity };

/** @param {import('typeorm').QueryRunner} runner */
export async function createLocalTables(runner) {
  await runner.query('CREATE TABLE "local_log" ("position" INTEGER PRIMARY KEY, "id" INTEGER)');
  await runner.query(
    'CREATE TABLE "local_slots" ("slot" INTEGER PRIMARY KEY, "id" INTEGER, "padding" BLOB)',
  );
  await runner.query(
    `CREATE TRIGGER "fill_slot" AFTER INSERT ON "local_log" BEGIN
       UPDATE "local_slots" SET "id" = NEW."id" WHERE "slot" = NEW."position" % ${SLOTS};
     END`,
  );
  for (let slot = 0; slot < SLOTS; slot += 1) {
    await runner.query('INSERT INTO "local_slots" VALUES (?, 0, zeroblob(?))', [
      slot,
      PADDING_BYTES,
    ]);
  }
}

export class LocalReadsController {
  /** @param {DqliteDataSource} dataSource */
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  /** @param {import('../history/local-reads.js').LocalRequest} call */
  async local(call) {
    return { kind: call.kind, ...(await this[call.kind](call)) };
  }

  /**
   * Writes at the `local` level, as an application does that has it as its default.
   *
   * @param {import('../history/local-reads.js').WriteCall} call
   */
  async write({ id, form }) {
    const { dataSource } = this;
    const append = { sql: APPEND, parameters: [id], expectAffected: 1 };
    const options = { ...UNBOUNDED, ...(form === 'transaction' && { sharedCommit: false }) };
    await dataSource.withOptions(options, () => {
      if (form === 'statement') return dataSource.query(`${APPEND}, (?)`, [id, id]);
      if (form === 'batch') return dataSource.batch([append, append]);
      return dataSource.transaction(async (manager) => {
        await manager.query(APPEND, [id]);
        await manager.query(APPEND, [id]);
      });
    });
  }

  /** @param {import('../history/local-reads.js').ReadCall} call */
  async read({ form, maxStalenessMs, deadlineMs, holdMs = 0 }) {
    const options = {
      consistency: 'local',
      maxStalenessMs: maxStalenessMs ?? Infinity,
      deadlineMs,
    };
    if (form === 'transaction') return this.readAround(() => sleep(holdMs), options);
    const source = this.watchSource();
    const rows = await this.dataSource.withOptions(options, () =>
      form === 'stream' ? this.stream(SNAPSHOT) : this.dataSource.query(SNAPSHOT),
    );
    return { source: source(), snapshot: { length: rows[0].length, slots: idsOf(rows) } };
  }

  /** @param {import('../history/local-reads.js').ProbeCall} call */
  async probe({ id }) {
    let outcome;
    // Bound here, so that its statements do not join the open transaction.
    const replicate = AsyncResource.bind(async (source) => {
      const stall = source === 'copy' ? await this.replicate(id).catch(String) : undefined;
      outcome = { source, stall };
    });
    try {
      const { snapshot } = await this.readAround(replicate, UNBOUNDED);
      return { ...outcome, snapshot };
    } catch (error) {
      if (outcome !== undefined && codeOf(error) === 'LOCAL_READ_ABORTED') return outcome;
      throw error;
    }
  }

  async log() {
    const rows = await this.dataSource.withOptions({ consistency: 'linearizable' }, () =>
      this.dataSource.query('SELECT "id" FROM "local_log" ORDER BY "position"'),
    );
    return { ids: idsOf(rows) };
  }

  /**
   * Reads the length, calls `pause`, and reads the slots, in one transaction. It reads no slot before the pause, because
   * SQLite's page cache would then hide a change.
   *
   * @param {(source: string) => Promise<void>} pause
   * @param {import('@microcluster/dqlite').SqlCallOptions} options
   */
  readAround(pause, options) {
    const currentSource = this.watchSource();
    return this.dataSource.readTransaction(async (manager) => {
      const [{ length }] = await manager.query(LENGTH);
      const source = currentSource();
      await pause(source);
      return { source, snapshot: { length, slots: idsOf(await manager.query(SNAPSHOT)) } };
    }, options);
  }

  /**
   * Writes before and after a checkpoint, and waits until this member's copy has applied both.
   *
   * @param {number} id
   */
  replicate(id) {
    const { dataSource } = this;
    return dataSource.withOptions(
      { ...UNBOUNDED, deadlineMs: REPLICATION_TIMEOUT_MS },
      async () => {
        await this.write({ id: -id, form: 'statement' });
        await writeBallast(dataSource, CHECKPOINT_BYTES);
        await this.write({ id, form: 'statement' });
        for (;;) {
          const source = this.watchSource();
          const rows = await dataSource.query('SELECT 1 FROM "local_log" WHERE "id" = ?', [id]);
          if (rows.length > 0 && source() === 'copy') return;
          await sleep(POLL_MS);
        }
      },
    );
  }

  /** @param {string} sql */
  async stream(sql) {
    const runner = this.dataSource.createQueryRunner();
    try {
      return await (await runner.stream(sql)).toArray();
    } finally {
      await runner.release();
    }
  }

  /** Returns a function that tells where the reads since this call were answered. */
  watchSource() {
    const { engine } = this.dataSource.driver;
    const { localReads, localReadFallbacks } = engine.stats;
    return () => {
      if (engine.stats.localReads === localReads) return 'leader';
      return engine.stats.localReadFallbacks === localReadFallbacks ? 'copy' : 'unknown';
    };
  }
}

/** @param {{id: number}[]} rows */
function idsOf(rows) {
  return rows.map(({ id }) => id);
}

Inject(DqliteDataSource)(LocalReadsController, undefined, 0);
Body()(LocalReadsController.prototype, 'local', 0);
decorate(LocalReadsController, 'local', Post('local'));
Controller('1.0/workload')(LocalReadsController);
CoreApi()(LocalReadsController);
ServeUnix()(LocalReadsController);
