#!/usr/bin/env node
/**
 * An application with the table `t`. `SEED` is a statement that the hook `SEED_HOOK` runs at each start. `MIGRATION` is
 * the script of a second migration, and `SKIP_DRY_RUN` disables its dry run. The script `EXHAUST_MEMORY` allocates
 * memory in the daemon until a statement fails. With `QUEUE=add`, it adds jobs, and with `QUEUE=run` it runs them.
 */
import { Inject, Module } from '@nestjs/common';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';
import { DataSource } from 'typeorm';

const { SEED, SEED_HOOK, MIGRATION, SKIP_DRY_RUN, QUEUE } = process.env;

const seed = (hook, manager) => (hook === SEED_HOOK ? manager.query(SEED) : undefined);
const clusterHook =
  (hook) =>
  ({ state }) =>
    hook === SEED_HOOK ? state.transaction((manager) => seed(hook, manager)) : undefined;

class Seeds {
  constructor(database) {
    this.database = database;
  }

  onModuleInit() {
    return seed('onModuleInit', this.database);
  }

  onApplicationBootstrap() {
    return seed('onApplicationBootstrap', this.database);
  }
}
Inject(DataSource)(Seeds, undefined, 0);

class Jobs {
  constructor(queue) {
    this.queue = queue;
  }

  async onApplicationBootstrap() {
    if (QUEUE === 'add')
      await this.queue.addMany(Array.from({ length: 300 }, () => ({ name: 'job', data: {} })));
  }

  run() {}
}
Inject(JobQueue)(Jobs, undefined, 0);
const handler = Object.getOwnPropertyDescriptor(Jobs.prototype, 'run');
if (QUEUE === 'run') JobHandler('job', { concurrency: 50 })(Jobs.prototype, 'run', handler);

async function exhaustMemory(sql) {
  const ballast = new ArrayBuffer(0, { maxByteLength: 2 ** 30 });
  try {
    for (let end = 2 ** 20; ; end += 2 ** 20) {
      ballast.resize(end);
      new Uint8Array(ballast).fill(1, end - 2 ** 20);
      await sql.execute('DELETE FROM t WHERE id = 0');
    }
  } finally {
    ballast.resize(0);
  }
}

const migration = (script) => async (sql) => {
  if (script === 'EXHAUST_MEMORY') return exhaustMemory(sql);
  for (const statement of script.split(';')) await sql.execute(statement);
};

class Application {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1',
      hooks: { databaseOpen: clusterHook('databaseOpen'), start: clusterHook('start') },
      migrations: ['CREATE TABLE t (id INTEGER PRIMARY KEY, body)', MIGRATION]
        .filter(Boolean)
        .map(migration),
      ...(SKIP_DRY_RUN && { updateTrialTimeout: 0 }),
    }),
    ...(QUEUE ? [ClusterQueueModule.forRoot()] : []),
  ],
  providers: [Seeds, ...(QUEUE ? [Jobs] : [])],
})(Application);

await runDaemon(Application, { flags: true });
