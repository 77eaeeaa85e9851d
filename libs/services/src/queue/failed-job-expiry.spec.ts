import { expect, it, vi } from 'vitest';
import { captureLog } from '../services.fixture.js';
import { FailedJobExpiry } from './failed-job-expiry.js';
import { start } from './queue.fixture.js';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

async function startWithFailedJobs() {
  const member = await start(({ data }) => data ?? Promise.reject(new Error('down')), {
    attempts: 1,
  });
  return Object.assign(member, {
    addFailed: (name: string, ageMs: number, count = 1) =>
      member.sql(
        `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?3)
          INSERT INTO cluster_jobs (id, name, state, priority, created_at, run_at, finished_at)
          SELECT ?1 || i, ?1, 'failed', 0, 0, 0, ?2 FROM n`,
        [name, Date.now() - ageMs, count],
      ),
    /** Moves all dates back, as if this time had passed. */
    age: (ms: number) =>
      member.sql(
        'UPDATE cluster_jobs SET finished_at = finished_at - ?1, kept_since = kept_since - ?1',
        [ms],
      ),
    /** @returns the number of the remaining failed jobs, by name */
    async expire() {
      while ((await member.get(FailedJobExpiry).step()) === 0);
      const summaries = (await member.queue.summaries()).filter(({ failed }) => failed > 0);
      return Object.fromEntries(summaries.map(({ name, failed }) => [name, failed]));
    },
  });
}

it('keeps any number of failed jobs for 30 days, and then deletes them', async () => {
  captureLog();
  const { queue, until, addFailed, age, expire } = await startWithFailedJobs();
  await addFailed('work', 30 * DAY_MS - 5 * MINUTE_MS, 10_300);
  await until((await queue.add('work')).id, 'failed');
  await queue.cancel((await queue.add('other')).id);
  // The history prunes in the order in which jobs have ended, so it has finished with the failed jobs after these.
  await queue.addMany(Array.from({ length: 101 }, () => ({ name: 'work', data: 'succeed' })));
  await expect
    .poll(async () => (await queue.summaries())[1])
    .toMatchObject({ waiting: 0, active: 0, completed: 100 });
  expect(await expire()).toEqual({ work: 10_301, other: 1 });

  await age(6 * MINUTE_MS);

  expect(await expire()).toEqual({ work: 1, other: 1 });
});

it('begins the 30 days again if the clock has skipped their end, or has gone back', async () => {
  const { addFailed, age, expire } = await startWithFailedJobs();
  await addFailed('in 1970', Date.now());
  await addFailed('skipped', 31 * DAY_MS);
  await addFailed('future', -365 * DAY_MS);
  const all = { 'in 1970': 1, skipped: 1, future: 1 };
  expect(await expire()).toEqual(all);

  await age(30 * DAY_MS - MINUTE_MS);
  expect(await expire()).toEqual(all);
  await age(MINUTE_MS);
  expect(await expire()).toEqual({});
});

it('begins the 30 days again when a retried job fails', async () => {
  captureLog();
  const { queue, until, addFailed, age, expire } = await startWithFailedJobs();
  await addFailed('work', 31 * DAY_MS);
  await expire();
  await age(29 * DAY_MS);
  await queue.retry('work1');
  await until('work1', 'failed');

  await age(DAY_MS);

  expect(await expire()).toEqual({ work: 1 });
});

it('keeps only the last 10,000 canceled jobs, and deletes no failed job for them', async () => {
  const { queue, sql, addFailed } = await startWithFailedJobs();
  await addFailed('work', 0, 10_005);
  await sql(`UPDATE cluster_jobs SET canceled = 1 WHERE number > 2`);
  const { id } = await queue.add('work', undefined, { delayMs: DAY_MS });

  await queue.cancel(id);

  await expect
    .poll(() => sql('SELECT count(canceled) AS canceled, count(*) AS jobs FROM cluster_jobs'))
    .toEqual([{ canceled: 10_000, jobs: 10_002 }]);
});

it('searches without reading the jobs that it keeps', async () => {
  const { db, sql, addFailed, expire } = await startWithFailedJobs();
  const statements = vi.spyOn(db.logger, 'logQuery');
  await addFailed('work', 30 * DAY_MS + MINUTE_MS);
  await addFailed('other', 31 * DAY_MS);
  await expire();

  const own = statements.mock.calls.filter(([text]) => text.includes('cluster_jobs_failed'));
  expect(new Set(own.map(([text]) => text)).size).toBe(3);
  for (const [text, parameters] of own) {
    const plan = await sql(`EXPLAIN QUERY PLAN ${text}`, parameters);
    expect(plan.filter(({ detail }) => detail.startsWith('SCAN cluster_jobs'))).toEqual([]);
  }
});
