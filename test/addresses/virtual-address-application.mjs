#!/usr/bin/env node
/**
 * A public server and the console. The member is not ready while its state directory has a file `unready` or `hung`, or
 * while the table `backends` has a row.
 */
import { existsSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule, ReadinessCheck, runDaemon } from '@microcluster/nest';
import { ClusterChangesModule, OnChange, watchTable } from '@microcluster/services/changes';
import { Controller, Get, Inject, Module, Post, Sse } from '@nestjs/common';
import { NEVER, startWith } from 'rxjs';
import { DataSource, EntitySchema } from 'typeorm';

const stateDir = process.argv[process.argv.indexOf('--state-dir') + 1];
const Backend = new EntitySchema({
  name: 'backends',
  columns: { name: { type: 'text', primary: true } },
});

class NotesController {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  member() {
    return hostname();
  }

  async create() {
    await this.dataSource.query('INSERT INTO notes DEFAULT VALUES');
    return hostname();
  }

  stream() {
    return NEVER.pipe(startWith({ data: hostname() }));
  }
}

class Probes {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  async render() {
    if (await this.dataSource.manager.exists(Backend)) throw new Error('The backend is invalid');
  }

  async hang() {
    if (existsSync(`${stateDir}/hung`)) await new Promise(() => undefined);
  }

  check() {
    if (existsSync(`${stateDir}/unready`)) throw new Error('The test has made this member unready');
  }

  onModuleDestroy() {
    const ips = networkInterfaces().eth0.map(({ address }) => address);
    console.log(`Addresses at the first shutdown hook: ${ips.join(' ')}`);
  }
}

const decorate = (type, name, decorator) =>
  decorator(type.prototype, name, Object.getOwnPropertyDescriptor(type.prototype, name));
decorate(NotesController, 'member', Get('member'));
decorate(NotesController, 'create', Post('notes'));
decorate(NotesController, 'stream', Sse('stream'));
decorate(Probes, 'check', ReadinessCheck('test'));
decorate(Probes, 'hang', ReadinessCheck('hang'));
decorate(Probes, 'render', OnChange(Backend, { readiness: true }));
Inject(DataSource)(Probes, undefined, 0);
Inject(DataSource)(NotesController, undefined, 0);
Controller()(NotesController);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      entities: [Backend],
      migrations: [
        (sql) => sql.execute('CREATE TABLE notes (id INTEGER PRIMARY KEY)'),
        (sql) => sql.execute('CREATE TABLE backends (name text PRIMARY KEY NOT NULL)'),
        watchTable('backends'),
      ],
      servers: {
        web: {
          public: true,
          tls: false,
          serverConfig: { address: process.env.HTTP_ADDRESS || '[::]:3000' },
        },
      },
    }),
    ClusterChangesModule.forRoot(),
    ConsoleModule.forRoot({ address: ':8444' }),
  ],
  controllers: [NotesController],
  providers: [Probes],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
