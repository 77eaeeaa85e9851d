#!/usr/bin/env node
/** Runs database calls of every kind from `POST /load` or `POST /long-read` until `POST /stop`, and counts failures. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { Controller, Inject, Module, Post } from '@nestjs/common';
import { DataSource, EntitySchema } from 'typeorm';

const Note = new EntitySchema({
  name: 'notes',
  columns: { id: { type: 'integer', primary: true, generated: true }, n: { type: 'integer' } },
});
const COUNT = 'SELECT count(*) FROM notes';
const INSERT = 'INSERT INTO notes (n) VALUES (1)';
const SLOW = 'WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 5000) SELECT n FROM c';
const MAX_RUN_MS = 300_000;

/** Keeps a transaction open between two statements. */
const twice = (sql, pauseMs) => async (manager) => {
  await manager.query(sql);
  await sleep(pauseMs);
  await manager.query(sql);
};

class LoadController {
  failures = [];
  workers = [];
  endsAt = 0;

  constructor(source) {
    this.source = source;
  }

  load() {
    const { source } = this;
    const local = { consistency: 'local' };
    const calls = {
      insert: () => source.query(INSERT),
      save: () => source.manager.save(Note, [{ id: 1, n: Date.now() }, { n: 2 }]),
      transaction: () => source.transaction(twice(INSERT, 20)),
      query: () => source.query(SLOW),
      readTransaction: () => source.readTransaction(twice(COUNT, 300)),
      localTransaction: () => source.readTransaction(twice(COUNT, 300), local),
    };
    for (const [name, call] of Object.entries(calls)) this.start(name, () => this.repeat(call));
  }

  longRead() {
    const read = (manager) => this.repeat(() => manager.query(COUNT));
    this.start('longRead', () => this.source.readTransaction(read));
  }

  async stop() {
    this.endsAt = 0;
    await Promise.all(this.workers.splice(0));
    return this.failures.splice(0);
  }

  start(name, work) {
    this.endsAt = performance.now() + MAX_RUN_MS;
    this.workers.push(work().catch((error) => this.failures.push(`${name}: ${error.message}`)));
  }

  async repeat(call) {
    while (performance.now() < this.endsAt) await Promise.all([call(), sleep(50)]);
  }
}

const { prototype } = LoadController;
for (const [name, path] of Object.entries({ load: 'load', longRead: 'long-read', stop: 'stop' })) {
  Post(path)(prototype, name, Object.getOwnPropertyDescriptor(prototype, name));
}
Inject(DataSource)(LoadController, undefined, 0);
Controller()(LoadController);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      entities: [Note],
      migrations: [
        (sql) =>
          sql.execute(
            'CREATE TABLE notes (id integer PRIMARY KEY AUTOINCREMENT NOT NULL, n integer NOT NULL)',
          ),
      ],
      typeorm: { sharedCommit: true },
      servers: { web: { public: true, tls: false, serverConfig: { address: '0.0.0.0:3000' } } },
    }),
  ],
  controllers: [LoadController],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
