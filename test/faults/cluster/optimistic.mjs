/**
 * The application's side of the optimistic workload: a bank with joint accounts. An account may be overdrawn while the sum
 * with its partner stays at 0 or more. A transfer writes absolute balances, so a lost update changes the total.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Body, Controller, Inject, Post } from '@nestjs/common';
import { CoreApi, ServeUnix } from '@microcluster/nest';
import { DqliteDataSource } from '@microcluster/dqlite';
import { decorate } from './common.mjs';

const ACCOUNTS = 16;
const BALANCE = 25;
/** The longest pause after a read, during which other transfers can commit. */
const PAUSE_MS = 5;

const SET_BALANCE = 'UPDATE "joint_accounts" SET "balance" = ? WHERE "id" = ?';
const ENTER_TRANSFER = 'INSERT INTO "joint_ledger" ("id") VALUES (?)';

/** @param {import('typeorm').QueryRunner} runner */
export async function createOptimisticTables(runner) {
  await runner.query('CREATE TABLE "joint_accounts" ("id" INTEGER PRIMARY KEY, "balance" INTEGER)');
  await runner.query('CREATE TABLE "joint_ledger" ("position" INTEGER PRIMARY KEY, "id" INTEGER)');
  for (let id = 0; id < ACCOUNTS; id += 1)
    await runner.query('INSERT INTO "joint_accounts" VALUES (?, ?)', [id, BALANCE]);
}

class InsufficientFunds extends Error {}

export class OptimisticController {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  async optimistic(call) {
    if (call.kind === 'transfer') return this.transfer(call);
    if (call.kind === 'read') {
      // Read in two statements, so that only the check makes them consistent.
      return this.dataSource.optimisticTransaction(async () => [
        ...(await this.balances(0, ACCOUNTS / 2 - 1)),
        ...(await this.balances(ACCOUNTS / 2, ACCOUNTS - 1)),
      ]);
    }
    const rows = await this.dataSource.withOptions({ consistency: 'linearizable' }, () =>
      this.dataSource.query('SELECT "id" FROM "joint_ledger" ORDER BY "position"'),
    );
    return rows.map(({ id }) => id);
  }

  async transfer({ form, id, from, to, amount }) {
    let attempts = 0;
    const work = async (manager, writes) => {
      attempts += 1;
      const [source] = await this.balances(from);
      const [partner] = await this.balances(from ^ 1);
      if (source + partner < amount) throw new InsufficientFunds();
      const [target] = await this.balances(to);
      writes.add({ sql: SET_BALANCE, parameters: [source - amount, from] });
      if (form === 'direct-write') await manager.query(ENTER_TRANSFER, [id]);
      else writes.add({ sql: ENTER_TRANSFER, parameters: [id] });
      writes.add({ sql: SET_BALANCE, parameters: [target + amount, to] });
    };
    try {
      await this.dataSource.optimisticTransaction(work, { sharedCommit: id % 2 === 0 });
      return { isAccepted: true, attempts };
    } catch (error) {
      if (error instanceof InsufficientFunds) return { isAccepted: false, attempts };
      throw error;
    }
  }

  /** Reads through the data source, as an injected repository does. */
  async balances(first, last = first) {
    const rows = await this.dataSource.query(
      'SELECT "balance" FROM "joint_accounts" WHERE "id" BETWEEN ? AND ? ORDER BY "id"',
      [first, last],
    );
    await sleep(Math.random() * PAUSE_MS);
    return rows.map(({ balance }) => balance);
  }
}

Inject(DqliteDataSource)(OptimisticController, undefined, 0);
Body()(OptimisticController.prototype, 'optimistic', 0);
decorate(OptimisticController, 'optimistic', Post('optimistic'));
Controller('1.0/workload')(OptimisticController);
CoreApi()(OptimisticController);
ServeUnix()(OptimisticController);
