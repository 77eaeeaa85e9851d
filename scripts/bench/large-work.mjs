/**
 * Runs one workload of large-results.mjs in a separate process, so that its peak memory can be measured. Prints the
 * figures as JSON.
 *
 * The only argument is JSON with `work`, `rows`, the `pids` of the database processes, and either the `addresses` of
 * the nodes or a `file` for better-sqlite3.
 */
import { createRequire } from 'node:module';
import { dialTcp, DqliteDataSource, DqliteEngine } from '@microcluster/dqlite';
import { DataSource, EntitySchema } from 'typeorm';
import { startCounting } from './cpu-time.mjs';
import { clientOf } from './tcp-cluster.mjs';

const CHUNK = 10_000;

const Part = new EntitySchema({
  name: 'part',
  columns: {
    id: { type: 'integer', primary: true, generated: 'increment' },
    name: { type: 'text' },
    amount: { type: 'integer' },
    price: { type: 'real' },
    note: { type: 'text', nullable: true },
  },
});

const { work, rows, pids, addresses, file } = JSON.parse(process.argv[2]);
const dataSource = file === undefined ? clustered() : embedded();
await dataSource.initialize();
const parts = dataSource.getRepository(Part);

const WORKS = {
  /** Must run before the other workloads. */
  async fill() {
    await dataSource.synchronize();
    for (let first = 1; first <= rows; first += CHUNK) {
      const last = Math.min(rows, first + CHUNK - 1);
      await dataSource.query(
        `WITH RECURSIVE n(i) AS (SELECT ${first} UNION ALL SELECT i + 1 FROM n WHERE i < ${last})
         INSERT INTO part (id, name, amount, price, note)
         SELECT i, 'part number ' || i, i * 37, i * 0.5, 'what somebody has written about it, ' || i FROM n`,
      );
    }
    return rows;
  },
  async find() {
    return (await parts.find()).length;
  },
  async stream() {
    let count = 0;
    for await (const _row of await parts.createQueryBuilder('part').stream()) count += 1;
    return count;
  },
  async insert() {
    await dataSource
      .transaction(async (manager) => {
        for (let at = 0; at < rows; at += 1) {
          await manager.insert(Part, { name: `new ${at}`, amount: at, price: 1.5, note: null });
        }
        // Roll back, so that every round starts with the same table.
        throw new RolledBack();
      })
      .catch((error) => {
        if (!(error instanceof RolledBack)) throw error;
      });
    return rows;
  },
};

class RolledBack extends Error {}

try {
  // Warm-up run.
  if (work !== 'fill') await WORKS[work]();
  const cpuTime = startCounting([process.pid, ...pids]);
  const began = performance.now();
  const count = await WORKS[work]();
  const ms = performance.now() - began;
  const cpuMicros = cpuTime() / count;
  if (count !== rows) throw new Error(`${work} processed ${count} rows instead of ${rows}`);
  const memoryMiB = process.resourceUsage().maxRSS / 1024;
  const perSecond = (count / ms) * 1000;
  console.log(
    JSON.stringify({
      operations: count,
      failed: 0,
      perSecond,
      p50: ms,
      p99: ms,
      max: ms,
      cpuMicros,
      memoryMiB,
    }),
  );
} finally {
  await dataSource.destroy();
}

function clustered() {
  const engine = new DqliteEngine({ client: clientOf(addresses, dialTcp, 1) });
  return new DqliteDataSource({ engine, entities: [Part] });
}

function embedded() {
  const driver = createRequire(import.meta.url)('better-sqlite3');
  return new DataSource({
    type: 'better-sqlite3',
    driver,
    database: file,
    enableWAL: true,
    entities: [Part],
  });
}
