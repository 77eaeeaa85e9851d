#!/usr/bin/env node
/**
 * An appliance with the setup page, whose own pages come first. A test controls it with files beside its state directory:
 * while `.hold` exists, the last hook of a bootstrap or join and an unforced `preRemove` wait; while `.fail` exists, they
 * throw; and `.failpoint` names the step after which the process kills itself once. `.hooks` lists the hooks of removals.
 */
import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Global, Inject, Module } from '@nestjs/common';
import { ConsoleModule, ConsolePage } from '@microcluster/console';
import { importUsers, MicroclusterModule, runDaemon } from '@microcluster/nest';
import { FAILPOINT_ACTION } from '@microcluster/nest/testing-seam';
import { DataSource } from 'typeorm';

const stateDir = process.argv[process.argv.indexOf('--state-dir') + 1];

async function lastHook({ signal }) {
  while (existsSync(`${stateDir}.hold`)) await sleep(50, undefined, { signal });
  if (existsSync(`${stateDir}.fail`)) throw new Error('The disk <b>sdb</b> is missing');
}

async function preRemove(context, { force }) {
  appendFileSync(`${stateDir}.hooks`, `preRemove ${force}\n`);
  // A rollback must not wait for the file that holds its join.
  if (!force || !existsSync(`${stateDir}.hold`)) await lastHook(context);
}

function databaseClose({ state }) {
  if (state.wasRemoved) appendFileSync(`${stateDir}.hooks`, 'removed\n');
}

function failpoint(point) {
  const file = `${stateDir}.failpoint`;
  if (!existsSync(file) || readFileSync(file, 'utf8') !== point) return undefined;
  rmSync(file);
  process.kill(process.pid, 'SIGKILL');
  return new Promise(() => undefined);
}

class AlertsPage {
  list() {
    return [];
  }
}

class RecordsPage {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  /** After this hook, only a new process can join another cluster. */
  async onApplicationBootstrap() {
    await this.list();
  }

  list() {
    return this.dataSource.query('SELECT id FROM records');
  }
}
Inject(DataSource)(RecordsPage, undefined, 0);
ConsolePage('Alerts')(AlertsPage);
ConsolePage('Records', { scope: 'records:read' })(RecordsPage);

class FailpointsModule {}
Module({
  providers: [{ provide: FAILPOINT_ACTION, useValue: failpoint }],
  exports: [FAILPOINT_ACTION],
})(FailpointsModule);
Global()(FailpointsModule);

const SEEDED = {
  name: 'vendor',
  scopes: ['admin'],
  passwordHash: `$scrypt$ln=14,r=8,p=5$${'A'.repeat(22)}$${'A'.repeat(43)}`,
};
const migrations = [
  (sql) => sql.execute('CREATE TABLE records (id INTEGER PRIMARY KEY)'),
  ...(process.env['TEST_SEEDS_USER'] ? [(sql) => importUsers(sql, [SEEDED])] : []),
  ...(process.env['TEST_NEXT_RELEASE'] ? [(sql) => sql.execute('CREATE TABLE zones (id)')] : []),
];

class ApplicationModule {}
Module({
  imports: [
    FailpointsModule,
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations,
      hooks: { postBootstrap: lastHook, postJoin: lastHook, preRemove, databaseClose },
    }),
    ConsoleModule.forRoot({
      users: true,
      setup: true,
      applicationPagesFirst: true,
      startPage: 'records',
      scopes: {
        'records:read': { description: 'List the records', preset: 'viewer' },
        'records:write': { description: 'Change the records' },
      },
    }),
  ],
  providers: [AlertsPage, RecordsPage],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
