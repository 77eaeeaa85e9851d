#!/usr/bin/env node
/**
 * An application that can run as a different release at each start. Environment variables:
 *
 * - `RELEASE`: the number of migrations in this release.
 * - `EXTENSIONS`: its API extensions, comma-separated. A leading `+` marks one with `expand()`.
 * - `EXPAND`, `CONTRACT`: the numbers of the migrations with that mark, comma-separated.
 * - `BREAK_UPDATE`: the number of a migration that fails after it has made a change.
 * - `PAUSE_UPDATE`: the number of a migration that logs `update-paused` inside its transaction and then hangs.
 * - `UNIQUE_UPDATE`: the number of a migration that makes names unique regardless of case.
 * - `UPDATE_TRIAL`: the timeout of the migration dry run in milliseconds. 0 skips the dry run.
 * - `CONSOLE_ADDRESS`: where to serve the console.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Body, ConsoleLogger, Controller, Get, Inject, Module, Post } from '@nestjs/common';
import {
  ClusterState,
  CoreApi,
  MicroclusterModule,
  ServeUnix,
  contract,
  expand,
  runDaemon,
} from '@microcluster/nest';
import { DataSource } from 'typeorm';

const { values: flags } = parseArgs({
  options: { 'state-dir': { type: 'string' }, heartbeat: { type: 'string' } },
});
const release = Number(process.env['RELEASE'] ?? '1');
const listOf = (variable) => (process.env[variable] ?? '').split(',').filter((it) => it !== '');
const extensions = listOf('EXTENSIONS').map((name) =>
  name.startsWith('+') ? expand(name.slice(1)) : name,
);
const logger = new ConsoleLogger({ json: true, colors: false });

/** The first migration is a class, and the others are functions. Each inserts a row, so tests can count them. */
class CreateEntries1 {
  name = 'CreateEntries1';
  async up(runner) {
    await runner.query(
      'CREATE TABLE entries (id INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, name TEXT NOT NULL UNIQUE)',
    );
    await runner.query('CREATE TABLE updates (id INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL)');
    await runner.query('INSERT INTO updates DEFAULT VALUES');
  }
  async down() {
    throw new Error('migrations are never reverted');
  }
}

function addColumn(number) {
  const update = async (executor) => {
    await executor.execute(`ALTER TABLE entries ADD COLUMN column_${number} TEXT`);
    await executor.execute('INSERT INTO updates DEFAULT VALUES');
    if (process.env['UNIQUE_UPDATE'] === String(number)) {
      await executor.execute('CREATE UNIQUE INDEX entries_by_name ON entries (lower(name))');
    }
    if (process.env['BREAK_UPDATE'] === String(number)) {
      await executor.execute('INSERT INTO missing VALUES (1)');
    }
    if (process.env['PAUSE_UPDATE'] === String(number)) {
      logger.log({ event: 'update-paused' });
      await wait(600_000);
    }
  };
  Object.defineProperty(update, 'name', { value: `addColumn${number}` });
  if (listOf('EXPAND').includes(String(number))) return expand(update);
  return listOf('CONTRACT').includes(String(number)) ? contract(update) : update;
}

const updates = [CreateEntries1];
for (let number = 2; number <= release; number += 1) updates.push(addColumn(number));

/** Adding an entry is idempotent, so a client can retry after a lost response. */
class EntriesController {
  constructor(source, cluster) {
    this.source = source;
    this.cluster = cluster;
  }
  async searchable() {
    return { all: await this.cluster.allMembersHaveExtension('search') };
  }
  async list() {
    const rows = await this.source.query('SELECT name FROM entries ORDER BY id');
    return rows.map((row) => row.name);
  }
  async add({ name }) {
    await this.source.query('INSERT INTO entries (name) VALUES (?) ON CONFLICT DO NOTHING', [name]);
    return name;
  }
}
Inject(DataSource)(EntriesController, undefined, 0);
Inject(ClusterState)(EntriesController, undefined, 1);
decorate('searchable', Get('searchable'));
decorate('list', Get());
decorate('add', Post());
Body()(EntriesController.prototype, 'add', 0);
Controller('1.0/entries')(EntriesController);
CoreApi()(EntriesController);
ServeUnix()(EntriesController);

function decorate(method, decorator) {
  const { prototype } = EntriesController;
  decorator(prototype, method, Object.getOwnPropertyDescriptor(prototype, method));
}

const address = process.env['CONSOLE_ADDRESS'];
const consoles = address
  ? [(await import('@microcluster/console')).ConsoleModule.forRoot({ address })]
  : [];

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir: flags['state-dir'],
      version: `${release}.0.0`,
      logger,
      heartbeatIntervalMs: Number.parseInt(flags.heartbeat ?? '500', 10),
      networkLatencyMs: 100,
      updateTrialTimeout: Number(process.env['UPDATE_TRIAL'] ?? '60000'),
      migrations: updates,
      apiExtensions: extensions,
      servers: { entries: { coreApi: true, serveUnix: true, resources: [EntriesController] } },
    }),
    ...consoles,
  ],
  controllers: [EntriesController],
})(ApplicationModule);

await runDaemon(ApplicationModule, { logger });
