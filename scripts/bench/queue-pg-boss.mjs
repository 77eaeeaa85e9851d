/** A process with pg-boss workers and producers. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { recordStart, serveQueue } from './queue-load.mjs';

/** More connections than the default of 10 add jobs faster. */
const POOL_SIZE = 25;
/** The lowest that pg-boss allows. */
const POLLING_INTERVAL_SECONDS = 0.5;

const { folder, queues, handlers } = JSON.parse(process.argv[2]);
const { PgBoss } = createRequire(join(folder, 'package.json'))('pg-boss');

const boss = new PgBoss({
  connectionString: process.env.DATABASE_URL,
  max: POOL_SIZE,
  // Keeps the connections open between measurements.
  idleTimeoutMillis: 0,
  useListenNotify: true,
  schedule: false,
});
// An error would distort the measurement.
boss.on('error', (error) => {
  console.error(`pg-boss: ${error.message}`);
  process.exit(1);
});
boss.on('warning', (warning) => console.error(`pg-boss: ${warning.message}`));
await boss.start();
// With a table of its own, a queue is not slowed down by the completed jobs of another.
for (const { name, notify = false } of queues)
  await boss.createQueue(name, { partition: true, notify });

const workerIds = new Map();

async function work(name) {
  const { concurrency } = handlers.find((handler) => handler.name === name);
  const options = {
    // One worker with a full batch is at least as fast as several (`localConcurrency`) with smaller ones.
    batchSize: concurrency,
    burstWhenBatchFull: true,
    pollingIntervalSeconds: POLLING_INTERVAL_SECONDS,
    notifyPollingIntervalSeconds: POLLING_INTERVAL_SECONDS,
  };
  workerIds.set(name, await boss.work(name, options, async (jobs) => jobs.forEach(recordStart)));
}

for (const { name } of handlers) await work(name);

serveQueue({
  add: (name) => boss.send(name),
  async fill(name, count) {
    await boss.insert(
      name,
      Array.from({ length: count }, () => ({})),
    );
    // Autovacuum would have given the query planner these statistics for a backlog that has grown over time.
    const { table } = await boss.getQueue(name);
    await boss.getDb().executeSql(`ANALYZE pgboss.${table}`);
  },
  pause: (name) => boss.offWork(name),
  resume: work,
  wake: (name) => boss.notifyWorker(workerIds.get(name)),
  async isDrained(name) {
    const sql = `SELECT 1 FROM pgboss.job WHERE name = $1 AND state <> 'completed' LIMIT 1`;
    return (await boss.getDb().executeSql(sql, [name])).rows.length === 0;
  },
  reset: (name) => boss.deleteAllJobs(name),
});
