/** Measures the job queue on three members, compared with pg-boss in three processes on replicated PostgreSQL. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cachedPackage } from '../setup/cached-packages.mjs';
import { countIdleCommits, untilNoLease } from './idle-commits.mjs';
import { findPostgres } from './postgres.mjs';
import { addAndComplete, drainBacklog, startLatency, workOnBacklog } from './queue-runs.mjs';
import { PROCESSES, startClusterQueue, startPgBoss } from './queue-subjects.mjs';
import { measureInRounds } from './rounds.mjs';
import { summarize } from './statistics.mjs';

const PG_BOSS_VERSION = '12.45.0';
/** pg-boss polls these, because PostgreSQL commits transactions that send a NOTIFY one at a time. */
const BUSY_QUEUES = [10, 100].map((concurrency) => ({ name: `busy-${concurrency}`, concurrency }));
const IDLE_QUEUES = [
  { name: 'everywhere', concurrency: 10, notify: true, label: 'handler on every member' },
  {
    name: 'elsewhere',
    concurrency: 10,
    notify: true,
    label: 'handler on another member',
    onlyOn: 2,
  },
];
/** The size of the backlog, as a multiple of the jobs in flight. */
const BACKLOG_FACTOR = 40;
/** The completed, the failed and the waiting jobs of a full queue. */
const FULL_SIZE = 100_000;
const WARM_UP_MS = 2_000;
/** Lets the workers go back to sleep before the next job. */
const SETTLE_MS = 100;

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns `throughput` in the format of `measureInRounds()`, `versions`, `startLatencies` and `idleCommits`
 */
export async function measureQueue(directory, { rounds, durationMs, log }) {
  const folder = join(directory, 'queue');
  await mkdir(folder);
  const queues = [...BUSY_QUEUES, ...IDLE_QUEUES];
  const installed = await findBaseline(log);
  const versions = [`Node ${process.version}`];
  const own = await startClusterQueue(folder, queues);
  let pgBoss;
  try {
    if (installed !== undefined) {
      pgBoss = await startPgBoss(directory, queues, installed);
      versions.push(`pg-boss ${PG_BOSS_VERSION}`, `PostgreSQL ${pgBoss.postgresVersion}`);
    }
    const throughput = await measureThroughput(own, pgBoss, { rounds, durationMs, log });
    log('queue: measuring the start of jobs on an idle queue');
    const startLatencies = await measureStarts(own, pgBoss, rounds);
    log('queue: counting the commits of an idle cluster');
    const idleCommits = await countIdleCommits(own.database);
    throughput.push(...(await measureFullQueue(own, join(folder, 'full'), { rounds, log })));
    return { throughput, versions: versions.join(', '), startLatencies, idleCommits };
  } finally {
    await Promise.all([pgBoss?.close(), own.close()]);
  }
}

async function findBaseline(log) {
  const skip = (reason) => log(`${reason}: the case queue runs without a baseline`);
  const programs = findPostgres();
  if (programs === undefined)
    return skip('PostgreSQL is not installed (apt-get install postgresql)');
  try {
    return { programs, folder: await cachedPackage('pg-boss', PG_BOSS_VERSION, log) };
  } catch (error) {
    log(error.message);
    return skip('pg-boss could not be installed');
  }
}

async function measureThroughput(own, pgBoss, { rounds, durationMs, log }) {
  const subjects =
    pgBoss === undefined
      ? [{ name: 'queue', subject: own }]
      : [
          { name: 'pg-boss', subject: pgBoss },
          { name: 'queue', comparedWith: 'pg-boss', subject: own },
        ];
  const results = [];
  for (const { name: queue, concurrency } of BUSY_QUEUES) {
    const workers = PROCESSES * concurrency;
    const load = { producers: concurrency, durationMs };
    const runs = {
      drain: (subject) => drainBacklog(subject, queue, BACKLOG_FACTOR * workers),
      'add and run': (subject) => addAndComplete(subject, queue, load),
    };
    for (const { subject } of subjects) {
      await addAndComplete(subject, queue, { ...load, durationMs: WARM_UP_MS });
    }
    for (const [operation, run] of Object.entries(runs)) {
      const cases = subjects.map(({ name, comparedWith, subject }) => ({
        name,
        comparedWith,
        operation,
        run: () => run(subject),
      }));
      results.push(...(await measureInRounds(cases, { workers, rounds, log })));
    }
  }
  return results;
}

/** Compares `own` with a cluster that has a full history and a long backlog. */
async function measureFullQueue(own, folder, { rounds, log }) {
  const [queue] = BUSY_QUEUES;
  await mkdir(folder);
  const full = await startClusterQueue(folder, [queue], {
    keepCompleted: FULL_SIZE,
    keepFailed: FULL_SIZE,
  });
  try {
    await full.children[0].call('pause', queue.name);
    for (const state of ['completed', 'failed', 'waiting']) {
      await full.database.exec(
        `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${FULL_SIZE})
         INSERT INTO cluster_jobs (id, name, state, priority, created_at, run_at, finished_at)
           SELECT printf('%s-%026d', ?2, i), ?1, ?2, 0, i, i, iif(?2 = 'waiting', NULL, i) FROM n`,
        [queue.name, state],
      );
    }
    const workers = PROCESSES * queue.concurrency;
    // A round must be long enough to include the pruning of the history.
    const run = (subject) => workOnBacklog(subject, queue.name, 5 * BACKLOG_FACTOR * workers);
    await run(full);
    const operation = 'work on a backlog';
    const cases = [
      { name: 'queue', operation, run: () => run(own) },
      { name: 'full queue', comparedWith: 'queue', operation, run: () => run(full) },
    ];
    return await measureInRounds(cases, { workers, rounds, log });
  } finally {
    await full.close();
  }
}

/** In each round, every producer adds one job while no member holds a lease, and then one while a worker still does. */
async function measureStarts(own, pgBoss, rounds) {
  const samples = new Map();
  for (const { name: queue, label, onlyOn } of IDLE_QUEUES) {
    const producers = [...Array(PROCESSES).keys()].filter((at) => at !== onlyOn);
    const sample = async (title, subject, from) => {
      await sleep(SETTLE_MS);
      const name = `${label}, ${title}`;
      samples.set(name, [...(samples.get(name) ?? []), await startLatency(subject, queue, from)]);
    };
    for (let round = 0; round < rounds; round += 1) {
      for (const from of producers) {
        await untilNoLease(own.database);
        await sample('no lease', own, from);
        await sample('warm', own, from);
        if (pgBoss !== undefined) await sample('pg-boss', pgBoss, from);
      }
    }
  }
  return [...samples].map(([name, latencies]) => {
    const { p50, max, operations } = summarize(latencies, NaN, 0);
    return { name, figures: { p50, max, operations }, latencies };
  });
}
