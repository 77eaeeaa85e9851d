#!/usr/bin/env node
/**
 * An application that creates its initial data in `onModuleInit`, and writes from a timer. With `RELEASE` 1 amounts are
 * in euros, with 2 in cents.
 */
import { parseArgs } from 'node:util';
import { ConsoleLogger, Controller, Get, Inject, Module } from '@nestjs/common';
import { CoreApi, MicroclusterModule, ServeUnix, runDaemon } from '@microcluster/nest';
import { DataSource, EntitySchema } from 'typeorm';

const { values: flags } = parseArgs({
  options: { 'state-dir': { type: 'string' }, heartbeat: { type: 'string' } },
});
const release = Number(process.env['RELEASE'] ?? '1');
const logger = new ConsoleLogger({ json: true, colors: false });
/** Every item costs five euros. */
const PRICE = release === 1 ? 5 : 500;
const SALE_MS = 20;

const Sale = new EntitySchema({
  name: 'sale',
  columns: {
    id: { type: 'integer', primary: true, generated: true },
    amount: { type: 'integer' },
    seller: { type: 'text' },
  },
});

async function createSales({ execute }) {
  await execute(
    'CREATE TABLE sale (id INTEGER PRIMARY KEY AUTOINCREMENT, amount INTEGER NOT NULL, seller TEXT NOT NULL)',
  );
}

async function countCents({ execute }) {
  await execute('UPDATE sale SET amount = amount * 100');
}

class Shop {
  constructor(source) {
    this.sales = source.getRepository(Sale);
    this.rejections = new Set();
    this.timer = setInterval(() => void this.sell(), SALE_MS);
  }
  async onModuleInit() {
    if ((await this.sales.count()) === 0) {
      await this.sales.insert({ amount: PRICE, seller: 'opening' });
    }
  }
  async sell() {
    try {
      await this.sales.insert({ amount: PRICE, seller: `release ${release}` });
    } catch (error) {
      if (this.rejections.has(error.message)) return;
      this.rejections.add(error.message);
      logger.log({ event: 'sale-refused', reason: error.message });
    }
  }
  list() {
    return this.sales
      .createQueryBuilder('sale')
      .select(['seller', 'amount', 'count(*) AS count'])
      .groupBy('seller, amount')
      .orderBy('seller')
      .getRawMany();
  }
  onApplicationShutdown() {
    clearInterval(this.timer);
  }
}
Inject(DataSource)(Shop, undefined, 0);
Get()(Shop.prototype, 'list', Object.getOwnPropertyDescriptor(Shop.prototype, 'list'));
Controller('1.0/sales')(Shop);
CoreApi()(Shop);
ServeUnix()(Shop);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir: flags['state-dir'],
      version: `${release}.0.0`,
      logger,
      heartbeatIntervalMs: Number.parseInt(flags.heartbeat ?? '500', 10),
      networkLatencyMs: 100,
      entities: [Sale],
      migrations: [createSales, countCents].slice(0, release),
    }),
  ],
  controllers: [Shop],
})(ApplicationModule);

await runDaemon(ApplicationModule, { logger });
