#!/usr/bin/env node
/**
 * An application that was written for plain Nest: a queue consumer, a timer and shutdown hooks, none of which expects the
 * database to be closed. It reports on standard output. `TEST_SCENARIO` selects a variant of its main file.
 */
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Global, Inject, Injectable, Module } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { MicroclusterAdapter, MicroclusterModule, runDaemon } from '@microcluster/nest';
import { DataSource } from 'typeorm';

const { TEST_QUEUE: queue, TEST_SCENARIO: scenario, TEST_WEB: web } = process.env;

/** Takes files from `waiting` to `active`, then to `done` or `failed`. Like BullMQ, it tries each job once. */
class Consumer {
  isClosing = false;

  constructor(database) {
    this.database = database;
  }

  onModuleInit() {
    if (queue !== undefined) this.loop = this.consume();
  }

  async onApplicationShutdown() {
    this.isClosing = true;
    await this.loop;
  }

  async consume() {
    while (!this.isClosing) {
      await sleep(2);
      const [job] = readdirSync(join(queue, 'waiting'));
      if (job === undefined) continue;
      renameSync(join(queue, 'waiting', job), join(queue, 'active', job));
      const outcome = await this.handle(job).then(
        () => 'done',
        () => 'failed',
      );
      renameSync(join(queue, 'active', job), join(queue, outcome, job));
    }
  }

  handle(job) {
    return this.database.transaction((manager) =>
      manager.query('INSERT INTO jobs VALUES (?)', [job]),
    );
  }
}

/** Reports what its shutdown hooks can do. The main file runs its `tick` in a timer that handles no errors and never stops. */
class Reporter {
  constructor(database) {
    this.database = database;
    let ticks = 0;
    this.tick = async () => {
      ticks += 1;
      if (ticks === 3) console.log('timer runs');
      await database.query('SELECT 1');
    };
  }

  onModuleInit() {
    if (scenario === 'defect') this.missing.call();
    if (scenario === 'stopped-while-starting') process.emit('SIGTERM', 'SIGTERM');
  }

  async onModuleDestroy() {
    // The shutdown must outlast the startup that it has interrupted.
    if (scenario === 'stopped-while-starting') await sleep(500);
    return this.report('onModuleDestroy');
  }

  beforeApplicationShutdown(signal) {
    return this.report(`beforeApplicationShutdown ${signal}`);
  }

  onApplicationShutdown(signal) {
    return this.report(`onApplicationShutdown ${signal}`);
  }

  async report(hook) {
    const outcome = await this.database.query('INSERT INTO jobs VALUES (?)', [hook]).then(
      () => 'wrote',
      (error) => error.code,
    );
    console.log(`hook: ${hook} ${outcome}`);
  }
}

for (const provider of [Consumer, Reporter]) {
  Inject(DataSource)(provider, undefined, 0);
  Injectable()(provider);
}

/** Global and imported first, so Nest's own order would stop it after the daemon. */
class QueueModule {}
Global()(QueueModule);
Module({ providers: [Consumer, Reporter] })(QueueModule);

const createJobs = async ({ execute }) => void (await execute('CREATE TABLE jobs (name TEXT)'));

class Application {}
Module({
  imports: [
    QueueModule,
    MicroclusterModule.forRoot({
      version: '1',
      migrations: [createJobs, ...(scenario === 'next-release' ? [async () => {}] : [])],
      ...(web && {
        servers: { web: { public: true, tls: false, serverConfig: { address: web } } },
      }),
    }),
  ],
})(Application);

function adapterOfScenario() {
  if (scenario === 'plain-adapter') return new FastifyAdapter();
  if (scenario !== 'adapter') return undefined;
  const adapter = new MicroclusterAdapter();
  adapter.getInstance().get('/greeting', () => 'hello');
  return adapter;
}

let app;
const run = () =>
  runDaemon(Application, {
    flags: true,
    adapter: adapterOfScenario(),
    configure: (made) => void (app = made),
  });

if (scenario === 'hot-reload') {
  await run();
  await app.close();
  console.log(`handlers after close: ${process.listenerCount('SIGTERM')}`);
}
await run();
console.log('runDaemon resolved');
setInterval(app.get(Reporter).tick, 20);
