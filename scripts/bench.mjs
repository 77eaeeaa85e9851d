/**
 * Measures the cluster against other programs, and against itself: `npm run bench`.
 *
 *   --cases NAME,...  the cases to run (default: all). scripts/bench/README.md describes them:
 *                     shop, overload, save, items, http, api-tokens, large-results, queue, watches, reconciler,
 *                     backups, large-database, verification, cluster-size, layouts, virtual-address, load-balancer,
 *                     footprint, growth, tcp, tunnel, data-source
 *   --duration 3      seconds per measurement; ten times as long for overload, and thirty times for footprint
 *   --rounds 3        measurements per case; the cases alternate
 *   --workers 1,8,64  numbers of concurrent workers
 *   --connections 20  for http and api-tokens: the number of concurrent clients
 *   --members 3,7,20  for cluster-size: the sizes, from 3 to 50
 *   --rows NAME,...   for shop: read, local, save, batch, transaction, wait, mixed, hot, lone
 *   --release FOLDER  for shop: compare with this built checkout of another release, instead of PostgreSQL
 *   --networks ...    for shop and load-balancer: loopback, 1ms
 *   --warm-up 5       for shop, items, virtual-address and load-balancer: seconds of load before a route is measured;
 *                     for overload, ten times as long
 *   --output FILE     file for the results (default: bench-results.json)
 *
 * Only the ratios within one run carry over to another machine.
 */
import { existsSync } from 'node:fs';
import { cpus } from 'node:os';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from './build.mjs';
import { exitWithError, optionsOf } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { LIBDQLITE } from '../libs/engine/source.mjs';
import { isMacOs, root, setUp } from './setup.mjs';
import { diskFloor } from './bench/floor.mjs';
import { NETWORK_NAMES } from './bench/networks.mjs';
import {
  comparisonTable,
  overloadTable,
  queueLines,
  shopLines,
  sizeLines,
  table,
} from './bench/report.mjs';
import { measureInRounds } from './bench/rounds.mjs';
import { ROW_NAMES } from './bench/shop-rows.mjs';

/** The cases that start their own clusters, each with its module in `bench/` and the function that returns its rows. */
const OWN_CLUSTERS = {
  http: ['http-cases', 'measureHttp'],
  'api-tokens': ['token-cases', 'measureTokens'],
  'large-results': ['large-results', 'measureLarge'],
  'large-database': ['growing-data', 'measureGrowingData'],
  verification: ['verification', 'measureVerification'],
  backups: ['backups', 'measureBackups'],
  watches: ['changes-cases', 'measureChanges'],
  reconciler: ['changes-reconciled', 'measureReconciled'],
  layouts: ['layout-cases', 'measureLayouts'],
  'virtual-address': ['address-cases', 'measureAddress'],
  'load-balancer': ['balancer-cases', 'measureBalancer'],
};
/** The same for the cases that measure a cost instead of a throughput. */
const COSTS = {
  footprint: ['footprint-cases', 'measureFootprint'],
  growth: ['growth-cases', 'measureGrowth'],
};
const DATABASE_CASES = ['tcp', 'tunnel', 'data-source', 'save', 'items'];
const CASES = [
  ...Object.keys({ ...OWN_CLUSTERS, ...COSTS }),
  'queue',
  'shop',
  'overload',
  'cluster-size',
  ...DATABASE_CASES,
];
const flags = optionsOf(import.meta.filename, {
  duration: { type: 'string', default: '3' },
  rounds: { type: 'string', default: '3' },
  workers: { type: 'string', default: '1,8,64' },
  connections: { type: 'string', default: '20' },
  cases: { type: 'string', default: CASES.join(',') },
  members: { type: 'string', default: '3,7,20' },
  rows: { type: 'string', default: ROW_NAMES.join(',') },
  release: { type: 'string' },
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
const cases = new Set(namesOf('cases', CASES));
const isCount = (n) => Number.isInteger(n) && n > 0;
if (
  !(durationMs >= 100) ||
  !(warmUpMs >= 0) ||
  ![rounds, connections, ...workerCounts].every(isCount)
) {
  exitWithError(
    '--duration and --warm-up take seconds, --rounds and --connections take integers, and --workers ' +
      'takes a list such as 1,8,64',
  );
}
const sizes = flags.members.split(',').map(Number);
if (!sizes.every((size) => isCount(size) && size >= 3 && size <= 50)) {
  exitWithError('--members takes a list of sizes from 3 to 50, such as 3,7,20');
}
const { release } = flags;
if (release !== undefined && !existsSync(join(release, 'node_modules/@microcluster/nest/dist'))) {
  exitWithError('--release takes the folder of a checkout in which "npm run build" has run');
}
const rows = namesOf('rows', ROW_NAMES);
const networks = namesOf('networks', NETWORK_NAMES);

const log = (text) => console.error(text);
if (flags.setup) {
  await setUp({ log });
  await build({ log });
}
// On macOS, only the cases without a cluster run.
const library = isMacOs ? 'none' : `libdqlite ${LIBDQLITE.version} (the pinned engine)`;
const { directory } = openScratch('bench');
const results = [];
const comparisons = [];
let queue;
let shop;
let overload;
let bySize;

for (const [name, [file, measureCase]] of Object.entries({ ...OWN_CLUSTERS, ...COSTS })) {
  if (!cases.has(name)) continue;
  const module = await import(`./bench/${file}.mjs`);
  const options = { connections, networks, rounds, durationMs, warmUpMs, log };
  (name in COSTS ? comparisons : results).push(...(await module[measureCase](directory, options)));
}
if (cases.has('queue')) {
  const { measureQueue } = await import('./bench/queue-cases.mjs');
  const { throughput, ...rest } = await measureQueue(directory, { rounds, durationMs, log });
  results.push(...throughput);
  queue = rest;
}
if (cases.has('shop')) {
  const { measureShop } = await import('./bench/shop-cases.mjs');
  const options = { networks, rows, release, rounds, durationMs, warmUpMs, log };
  const measured = await measureShop(directory, options);
  results.push(...measured.results);
  shop = measured.networks;
}
if (cases.has('overload')) {
  const { measureOverload } = await import('./bench/overload-cases.mjs');
  overload = await measureOverload(directory, { durationMs, warmUpMs, log });
}
if (cases.has('cluster-size')) {
  const { measureSizes } = await import('./bench/size-cases.mjs');
  bySize = await measureSizes(directory, { sizes, log });
}
if (DATABASE_CASES.some((name) => cases.has(name))) await measureDatabase();
console.log(`library: ${library}\n`);
if (results.length > 0) console.log(table(results));
if (comparisons.length > 0) console.log(comparisonTable(comparisons));
if (queue !== undefined) console.log(queueLines(queue));
if (shop !== undefined) console.log(shopLines(shop));
if (overload !== undefined) console.log(overloadTable(overload));
if (bySize !== undefined) console.log(sizeLines(bySize));
const machine = { node: process.version, cpu: cpus()[0]?.model, cores: cpus().length };
const report = {
  machine,
  library,
  durationMs,
  rounds,
  comparisons,
  queue,
  shop,
  overload,
  bySize,
  results,
};
await writeFile(flags.output, `${JSON.stringify(report, null, 2)}\n`);

/** Parses an option that takes a list of names. Exits if one is unknown. */
function namesOf(option, known) {
  const names = flags[option].split(',');
  if (names.every((name) => known.includes(name))) return names;
  return exitWithError(`--${option} takes one or more of ${known.join(',')}`);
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
  if (cases.has('save')) {
    const { measureSaves } = await import('./bench/saves.mjs');
    results.push(...(await measureSaves(directory, { workerCounts, rounds, durationMs, log })));
  }
  if (cases.has('items')) {
    const { measureItems } = await import('./bench/items.mjs');
    const options = { workerCounts, rounds, durationMs, warmUpMs, log };
    results.push(...(await measureItems(directory, options)));
  }
}

/** Runs the cases tcp, tunnel and data-source with one number of workers, on fresh clusters. */
async function measure(folder, workers) {
  const closing = [];
  const writes = [];
  const reads = [];
  const add = (name, comparedWith, loads) => {
    writes.push({ name, comparedWith, operation: 'write', run: loads.write });
    reads.push({ name, comparedWith, operation: 'read', run: loads.read });
    closing.push(loads.close);
  };
  try {
    if (cases.has('tcp')) {
      const { startTcpCluster } = await import('./bench/tcp-cluster.mjs');
      const { clientLoads } = await import('./bench/client-cases.mjs');
      const cluster = await startTcpCluster(folder);
      closing.push(cluster.close);
      add('client, tcp', undefined, await clientLoads(cluster, { workers, durationMs }));
    }
    if (cases.has('tunnel') || cases.has('data-source')) {
      const { startDaemonCluster } = await import('./bench/daemon-cluster.mjs');
      const { clientLoads, dataSourceLoads } = await import('./bench/client-cases.mjs');
      const cluster = await startDaemonCluster(folder);
      closing.push(cluster.close);
      const load = { workers, durationMs };
      if (cases.has('tunnel'))
        add('client, tunnel', 'client, tcp', await clientLoads(cluster, load));
      if (cases.has('data-source')) {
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
