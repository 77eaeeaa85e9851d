/** A member with any number of entities. Its calls return the milliseconds of CPU time that some work takes. */
import { once } from 'node:events';
import { Controller, Module, Sse, SseSignal } from '@nestjs/common';
import { expand, MicroclusterModule, runDaemon } from '@microcluster/nest';
import { ChangeFeed, ClusterChangesModule, watchTable } from '@microcluster/services/changes';
import { from, map } from 'rxjs';
import { DataSource } from 'typeorm';
import { startCountingWithChildren } from './cpu-time.mjs';
import { serveCalls } from './remote-calls.mjs';
import {
  controllerOf,
  entityOf,
  parentOf,
  tableOf,
  TEXT_COLUMNS,
  times,
} from './sized-application.mjs';

const TABLE = tableOf(0);
/** Each figure is the mean of this many changes or inserts. */
const REPEATS = 10;

const { stateDir, entities = 1, address = '127.0.0.1:0' } = JSON.parse(process.argv[2]);
const startupCpuTime = startCountingWithChildren([process.pid]);
const progress = new EventTarget();
let awaited = 0;
let app;

function countBatch() {
  awaited -= 1;
  if (awaited === 0) progress.dispatchEvent(new Event('done'));
}

/** Runs `work`, and waits until watches have received `count` batches. */
async function withBatches(count, work) {
  awaited = count;
  await Promise.all([once(progress, 'done', { signal: AbortSignal.timeout(120_000) }), work()]);
}

async function cpuMsOf(work) {
  const before = process.cpuUsage();
  for (let repeat = 0; repeat < REPEATS; repeat += 1) await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 / REPEATS;
}

const insert = (count) =>
  app.get(DataSource).manager.insert(
    TABLE,
    times(count, (at) => ({ [TEXT_COLUMNS[0]]: `row ${at}` })),
  );
const notify = (watches) => cpuMsOf(() => withBatches(watches, () => insert(1)));
const watch = (signal) => app.get(ChangeFeed).watch(TABLE, { signal });

class Streams {
  stream(signal) {
    return from(watch(signal)).pipe(map((data) => (countBatch(), { data })));
  }
}
SseSignal()(Streams.prototype, 'stream', 0);
Sse('stream')(Streams.prototype, 'stream', { value: Streams.prototype.stream });
Controller()(Streams);

const columns = TEXT_COLUMNS.map((name) => `${name} text`).join(', ');
const createTable = (at) =>
  expand((sql) =>
    sql.execute(
      `CREATE TABLE ${tableOf(at)} (id integer PRIMARY KEY, ${columns},
        parentId integer REFERENCES ${parentOf(at)} ON DELETE CASCADE)`,
    ),
  );

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir,
      version: '1.0.0',
      entities: times(entities, entityOf),
      migrations: [...times(entities, createTable), watchTable(TABLE)],
      servers: { web: { public: true, tls: false, serverConfig: { address } } },
    }),
    ClusterChangesModule.forRoot(),
  ],
  controllers: [Streams, ...times(entities, controllerOf)],
})(ApplicationModule);

await runDaemon(ApplicationModule, { logger: ['error'], configure: (it) => void (app = it) });

serveCalls({
  /** Since the libraries were loaded, and including the database process. */
  startup: () => startupCpuTime() / 1000,
  insert: (count) => cpuMsOf(() => insert(count)),
  notify,
  async watches(count) {
    const controllers = times(count, () => new AbortController());
    const consume = async ({ signal }) => {
      for await (const _batch of watch(signal)) countBatch();
    };
    let ended;
    await withBatches(count, () => void (ended = Promise.allSettled(controllers.map(consume))));
    const ms = await notify(count);
    for (const controller of controllers) controller.abort();
    await ended;
    return ms;
  },
});
