#!/usr/bin/env node
/**
 * A shop whose orders take as long as the client says. It has two public servers, on unix sockets next to the state
 * directory: `web` rejects the excess of requests, and `patient` does not.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { DqliteDataSource } from '@microcluster/dqlite';
import { AllowedDuringOverload, MicroclusterModule, runDaemon } from '@microcluster/nest';
import { Controller, Get, Inject, Module, Param, Post } from '@nestjs/common';

const stateDir = process.argv[process.argv.indexOf('--state-dir') + 1];
let started = 0;
const runners = [];

class Shop {
  constructor(db) {
    this.db = db;
  }

  order(ms) {
    started += 1;
    return this.db.transaction(async (manager) => {
      await manager.query('INSERT INTO orders DEFAULT VALUES');
      await sleep(Number(ms));
    });
  }

  async many(count) {
    const insert = () => this.db.query('INSERT INTO orders DEFAULT VALUES');
    await Promise.all(Array.from({ length: Number(count) }, insert));
  }

  hurry() {
    return this.db.withOptions({ deadlineMs: 50 }, () => this.order(0));
  }

  async hold() {
    runners.push(this.db.createQueryRunner());
    await runners.at(-1).connect();
  }

  async release() {
    await Promise.all(runners.splice(0).map((runner) => runner.release()));
  }

  search() {
    return [];
  }

  async counts() {
    const [{ stored }] = await this.db.query('SELECT count(*) AS stored FROM orders');
    return { started, stored };
  }
}

class Support {
  ticket() {}
}
Post('tickets')(Support.prototype, 'ticket', { value: Support.prototype.ticket });
Controller()(Support);
AllowedDuringOverload()(Support);

const routes = {
  order: [Post('orders/:ms')],
  many: [Post('many/:count')],
  hurry: [Post('hurry')],
  hold: [Get('hold')],
  release: [Get('release')],
  search: [Post('search'), AllowedDuringOverload()],
  counts: [Get('counts')],
};
Inject(DqliteDataSource)(Shop, undefined, 0);
Param('ms')(Shop.prototype, 'order', 0);
Param('count')(Shop.prototype, 'many', 0);
for (const [name, decorators] of Object.entries(routes)) {
  const descriptor = Object.getOwnPropertyDescriptor(Shop.prototype, name);
  for (const decorate of decorators) decorate(Shop.prototype, name, descriptor);
}
Controller()(Shop);

const server = (name) => ({ public: true, serverConfig: { address: `${stateDir}.${name}` } });

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations: [(sql) => sql.execute('CREATE TABLE orders (id INTEGER PRIMARY KEY)')],
      servers: { web: { ...server('web'), maxWriteWaitMs: 2_000 }, patient: server('patient') },
    }),
  ],
  controllers: [Shop, Support],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true, configure: (app) => app.enableCors() });
