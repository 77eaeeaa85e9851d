/**
 * Measures inserts of 1 KiB and point reads on three members, and HTTP requests: `npm run bench`.
 *
 *   --duration 3      seconds per measurement
 *   --rounds 3        measurements per case; the cases alternate
 *   --workers 1,8,64  numbers of concurrent workers
 *   --connections 20  number of concurrent HTTP clients
 *   --cases a,b,...   a: our client over plain TCP
 *                     b: our client through the Core API's TLS tunnel
 *                     c: the TypeORM data source through the tunnel
 *                     d: Debian's dqlite-benchmark
 *                     e: save() with each number of workers on one cluster, compared with the first
 *                     f: HTTP on every kind of listener, compared with Nest on Fastify
 *                     g: items created over HTTP, compared with etcd
 *                     h: 100,000 rows read and 10,000 inserted, compared with better-sqlite3
 *                     i: a heartbeat round to 50 members, compared with plain undici requests
 *                     j: writes to a database of 1 GB, compared with one of 10 MB
 *                     k: backups and restores, compared with copying a file
 *                     l: the job queue, compared with pg-boss on Debian's PostgreSQL
 *                     m: a shop's requests, compared with plain Nest on Debian's PostgreSQL
 *                     n: joins, idle traffic and recovery times by the size of the cluster; needs root
 *                     o: watches, compared with etcd, and the cost of watching a table
 *                     p: writes to a reconciled table on 3 and 15 members, compared with an unwatched table
 *                     q: writes with a witness 50 ms away, and with five voters, compared with three members; needs root
 *   --members 3,7,20  for case n: the sizes, from 3 to 50
 *   --rows read,...   for case m. read: a read with a relation
 *                     local: that read with consistency 'local', from 48 clients and from one
 *                     save: load, change, save()
 *                     batch: a purchase as a batch() of two statements
 *                     transaction: transaction() of three statements, with and without a shared commit
 *                     lone: that transaction from one client
 *   --networks ...    for case m. loopback: no added delay
 *                     1ms: a round trip of 1 ms between the three machines; needs root
 *   --warm-up 5       for cases g and m: seconds of load before a route is measured
 *   --output FILE     file for the results (default: bench-results.json)
 *
 * Only the ratios within one run carry over to another machine.
 */
import { cpus } from 'node:os';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from './build.mjs';
import { optionsOf } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { root, setUp } from './setup.mjs';
import { hasProgram } from './setup/system-packages.mjs';
import { diskFloor } from './bench/floor.mjs';
import { goBenchmark } from './bench/go-benchmark.mjs';
import { NETWORK_NAMES } from './bench/networks.mjs';
import { memoryLine, queueLines, shopLines, sizeLines, table } from './bench/report.mjs';
import { measureInRounds } from './bench/rounds.mjs';
import { ROW_NAMES } from './bench/shop-rows.mjs';

const GO = 'dqlite-benchmark';
const flags = optionsOf(import.meta.filename, {
  duration: { type: 'string', default: '3' },
  rounds: { type: 'string', default: '3' },
  workers: { type: 'string', default: '1,8,64' },
  connections: { type: 'string', default: '20' },
  cases: { type: 'string', default: 'a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q' },
  members: { type: 'string', default: '3,7,20' },
  rows: { type: 'string', default: ROW_NAMES.join(',') },
  networks: { type: 'string', default: NETWORK_NAMES.join(',') },
  'warm-up': { type: 'string', default: '5' },
  output: { type: 'string', default: join(root, 'bench-results.json') },
  setup: { type: 'boolean', default: true },
});
const durationMs = Number(flags.duration) * 1000;
const warmUpMs = Number(flags['warm-up']) * 1000;
const rounds = Number(flags.rounds);
const workerCounts = flags.workers.split(',').map(Number);
const connections = Number(flags.connections);
const cases = new Set(flags.cases.split(','));
const isCount = (n) => Number.isInteger(n) && n > 0;
if (
  !(durationMs >= 100) ||
  !(warmUpMs >= 0) ||
  ![rounds, connections, ...workerCounts].every(isCount)
) {
  console.error(
    'Error: --duration and --warm-up take seconds, --rounds and --connections take integers, and --workers ' +
      'takes a list such as 1,8,64',
  );
  process.exit(1);
}
const sizes = flags.members.split(',').map(Number);
if (!sizes.every((size) => isCount(size) && size >= 3 && size <= 50)) {
  console.error('Error: --members takes a list of sizes from 3 to 50, such as 3,7,20');
  process.exit(1);
}
const rows = namesOf('rows', ROW_NAMES);
const networks = namesOf('networks', NETWORK_NAMES);

const log = (text) => console.error(text);
if (flags.setup) {
  await setUp({ log, interop: cases.has('d') });
  await build({ log });
}
if (cases.has('d') && !(await hasProgram(GO))) {
  log(`${GO} is not installed (apt-get install go-dqlite): skipping case d`);
  cases.delete('d');
}
const library = await describeLibrary();
const { directory } = openScratch('bench');
const results = [];
let memory;
let queue;
let shop;
let bySize;

if (cases.has('f')) {
  const { measureHttp } = await import('./bench/http-cases.mjs');
  results.push(...(await measureHttp({ directory, connections, durationMs, rounds, log })));
}
if (cases.has('i')) {
  const { measureHeartbeats } = await import('./bench/heartbeat-cases.mjs');
  results.push(...(await measureHeartbeats({ durationMs, rounds, log })));
}
if (cases.has('h')) {
  const { measureLarge } = await import('./bench/large-results.mjs');
  results.push(...(await measureLarge(directory, { rounds, log })));
}
if (cases.has('j')) {
  const { measureGrowingData } = await import('./bench/growing-data.mjs');
  results.push(...(await measureGrowingData(directory, { rounds, durationMs, log })));
}
if (cases.has('k')) {
  const { measureBackups } = await import('./bench/backups.mjs');
  results.push(...(await measureBackups(directory, { rounds, log })));
}
if (cases.has('l')) {
  const { measureQueue } = await import('./bench/queue-cases.mjs');
  const { throughput, ...rest } = await measureQueue(directory, { rounds, durationMs, log });
  results.push(...throughput);
  queue = rest;
}
if (cases.has('m')) {
  const { measureShop } = await import('./bench/shop-cases.mjs');
  const options = { networks, rows, rounds, durationMs, warmUpMs, log };
  const measured = await measureShop(directory, options);
  results.push(...measured.results);
  shop = measured.networks;
}
if (cases.has('n')) {
  const { measureSizes } = await import('./bench/size-cases.mjs');
  bySize = await measureSizes(directory, { sizes, log });
}
if (cases.has('o')) {
  const { measureChanges } = await import('./bench/changes-cases.mjs');
  results.push(...(await measureChanges(directory, { rounds, durationMs, log })));
}
if (cases.has('p')) {
  const { measureReconciled } = await import('./bench/changes-reconciled.mjs');
  results.push(...(await measureReconciled(directory, { rounds, durationMs, log })));
}
if (cases.has('q')) {
  const { measureLayouts } = await import('./bench/layout-cases.mjs');
  results.push(...(await measureLayouts(directory, { rounds, durationMs, log })));
}
if (['a', 'b', 'c', 'd', 'e', 'g'].some((name) => cases.has(name))) await measureDatabase();
console.log(`library: ${library}\n`);
if (results.length > 0) console.log(table(results));
if (memory !== undefined) console.log(memoryLine(memory));
if (queue !== undefined) console.log(queueLines(queue));
if (shop !== undefined) console.log(shopLines(shop));
if (bySize !== undefined) console.log(sizeLines(bySize));
const machine = { node: process.version, cpu: cpus()[0]?.model, cores: cpus().length };
const report = { machine, library, durationMs, rounds, memory, queue, shop, bySize, results };
await writeFile(flags.output, `${JSON.stringify(report, null, 2)}\n`);

/** Parses an option that takes a list of names. Exits if one is unknown. */
function namesOf(option, known) {
  const names = flags[option].split(',');
  if (names.every((name) => known.includes(name))) return names;
  console.error(`Error: --${option} takes one or more of ${known.join(',')}`);
  return process.exit(1);
}

/** Describes the library that the members load. Some cases run without one. */
async function describeLibrary() {
  const { findLibrary, isDqliteError } = await import('@microcluster/dqlite');
  try {
    const { name, version, isPinned, file } = findLibrary().profile;
    return `${name} ${version} (${isPinned ? 'the pinned engine' : file})`;
  } catch (error) {
    if (isDqliteError(error, 'LIBRARY_MISSING')) return 'none';
    throw error;
  }
}

async function measureDatabase() {
  const floor = await diskFloor({ directory, durationMs: Math.min(durationMs, 3000) });
  results.push({ name: 'disk', workers: 1, operation: 'append', figures: floor });
  log(`disk: append and fdatasync in ${floor.p50.toFixed(2)} ms (p50)`);
  for (const workers of workerCounts) {
    const folder = join(directory, String(workers));
    await mkdir(folder);
    results.push(...(await measure(folder, workers)));
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
  if (cases.has('e')) {
    const { measureSaves } = await import('./bench/saves.mjs');
    results.push(...(await measureSaves(directory, { workerCounts, rounds, durationMs, log })));
  }
  if (cases.has('g')) {
    const { measureItems } = await import('./bench/items.mjs');
    const options = { workerCounts, rounds, durationMs, warmUpMs, log };
    results.push(...(await measureItems(directory, options)));
  }
}

/** Runs cases a to d with one number of workers, on fresh clusters. */
async function measure(folder, workers) {
  const closing = [];
  const writes = [];
  const reads = [];
  const add = (name, comparedWith, loads) => {
    writes.push({ name, comparedWith, operation: 'write', run: loads.write });
    if (loads.read) reads.push({ name, comparedWith, operation: 'read', run: loads.read });
    if (loads.close) closing.push(loads.close);
  };
  try {
    if (cases.has('d')) {
      let runs = 0;
      const write = () =>
        goBenchmark({ directory: join(folder, `go-${(runs += 1)}`), workers, durationMs });
      add(GO, undefined, { write });
    }
    if (cases.has('a')) {
      const { startTcpCluster } = await import('./bench/tcp-cluster.mjs');
      const { clientLoads } = await import('./bench/client-cases.mjs');
      const cluster = await startTcpCluster(folder);
      closing.push(cluster.close);
      add('client, tcp', GO, await clientLoads(cluster, { workers, durationMs }));
    }
    if (cases.has('b') || cases.has('c')) {
      const { startDaemonCluster } = await import('./bench/daemon-cluster.mjs');
      const { clientLoads, dataSourceLoads } = await import('./bench/client-cases.mjs');
      const { residentMemory } = await import('./bench/memory.mjs');
      const cluster = await startDaemonCluster(folder);
      closing.push(cluster.close);
      memory ??= residentMemory(cluster.members[0]);
      const load = { workers, durationMs };
      if (cases.has('b')) add('client, tunnel', 'client, tcp', await clientLoads(cluster, load));
      if (cases.has('c')) {
        add('data source', 'client, tunnel', await dataSourceLoads(cluster, load));
      }
    }
    return [
      ...(await measureInRounds(writes, { workers, rounds, log })),
      ...(await measureInRounds(reads, { workers, rounds, log })),
    ];
  } finally {
    for (const close of closing.toReversed()) await close();
  }
}
