#!/usr/bin/env node
/** A public server and the console. The member is not ready while its state directory has a file `unready`. */
import { existsSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule, ReadinessCheck, runDaemon } from '@microcluster/nest';
import { Controller, Get, Inject, Module, Post, Sse } from '@nestjs/common';
import { NEVER, startWith } from 'rxjs';
import { DataSource } from 'typeorm';

const stateDir = process.argv[process.argv.indexOf('--state-dir') + 1];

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
Inject(DataSource)(NotesController, undefined, 0);
Controller()(NotesController);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations: [(sql) => sql.execute('CREATE TABLE notes (id INTEGER PRIMARY KEY)')],
      servers: {
        web: {
          public: true,
          tls: false,
          serverConfig: { address: process.env.HTTP_ADDRESS || '[::]:3000' },
        },
      },
    }),
    ConsoleModule.forRoot({ address: ':8444' }),
  ],
  controllers: [NotesController],
  providers: [Probes],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
