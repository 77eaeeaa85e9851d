/** The statements of a member that has lost its claim. No worker runs, so only the test changes the jobs. */
import { MicroclusterModule } from '@microcluster/nest';
import { expect, it } from 'vitest';
import { LeasesModule } from '../leases/leases.module.js';
import { Leases } from '../leases/leases.js';
import { startMember } from '../services.fixture.js';
import { COMPLETED, JobClaims } from './job-claims.js';
import { QUEUE_FEATURES } from './queue-features.js';
import { JobTable } from './job-table.js';

const ONE_JOB = { handler: { name: 'work', attempts: 5, backoffMs: 0, maxBackoffMs: 0 }, count: 1 };
const FAILED = { kind: 'failed', error: 'no disk' };

/** Starts with the waiting jobs `a` and `b`, and the leases `first` and `second`. */
async function start() {
  const { get, sql, backUp, admin } = await startMember({
    imports: [LeasesModule, ...QUEUE_FEATURES.map((it) => MicroclusterModule.forFeature(it))],
    providers: [JobClaims, JobTable],
  });
  await sql(`INSERT INTO cluster_jobs (id, name, state, priority, created_at, run_at)
    SELECT value, 'work', 'waiting', 0, 0, 0 FROM json_each('["a", "b"]')`);
  const claims = get(JobClaims);
  const acquire = async () => (await get(Leases).acquireAnonymous('queue', 3_600_000)).token;
  const rows = () => sql('SELECT * FROM cluster_jobs ORDER BY id');
  return {
    claims,
    table: get(JobTable),
    sql,
    rows,
    first: await acquire(),
    second: await acquire(),
    expire: (lease) => sql('DELETE FROM cluster_leases WHERE token = ?', [lease]),
    restore: async () => admin().restore(await backUp()),
    async claim(lease) {
      expect(await claims.claim(ONE_JOB, lease, 'n1')).toBe(1);
      return (await claims.claimed(lease, [])).at(-1);
    },
    /** Expects that the attempt is not current, and can store neither progress nor one of `outcomes`. */
    async expectFenced(job, outcomes) {
      const before = await rows();
      expect(await claims.current(job)).toBeUndefined();
      await claims.storeProgress([{ job, progress: '1' }]);
      for (const outcome of outcomes) expect(await claims.end([{ job, outcome }])).toBe(0);
      expect(await rows()).toEqual(before);
    },
  };
}

it('claims no job under a lease that has expired or is older than a restore', async () => {
  const { claims, sql, first, second, expire, restore } = await start();
  await sql(`UPDATE cluster_jobs SET state = 'suspect', suspect = 1 WHERE id = 'b'`);
  const claimBoth = (lease) =>
    Promise.all([ONE_JOB, { ...ONE_JOB, suspect: 2 }].map((it) => claims.claim(it, lease, 'n1')));
  await expire(first);
  expect(await claimBoth(first)).toEqual([0, 0]);
  await restore();
  expect(await claimBoth(second)).toEqual([0, 0]);
});

it('keeps a former holder from changing a job that runs under another lease', async () => {
  const { claims, rows, first, second, claim, expectFenced } = await start();
  const stale = await claim(first);
  // A shutdown does not use up the attempt, so only the lease differs.
  await claims.handBack(first, 'shutdown');
  const current = await claim(second);
  expect(current).toEqual({ ...stale, lease: second });

  await expectFenced(stale, [COMPLETED, FAILED]);
  await claims.handBack(first, 'shutdown');
  expect(await claims.claimed(first, [])).toEqual([]);
  expect(await claims.claimed(second, [])).toEqual([current]);
  // A stale attempt must not use the lease of the attempt that shares its statement.
  const ended = [await claim(second), stale].map((job) => ({ job, outcome: COMPLETED }));
  expect(await claims.end(ended)).toBe(1);
  expect(await rows()).toMatchObject([{ state: 'active' }, { state: 'completed' }]);
});

it('keeps an earlier attempt from changing the next one under the same lease', async () => {
  const { claims, sql, first, claim, expectFenced } = await start();
  await sql(`DELETE FROM cluster_jobs WHERE id = 'b'`);
  const stale = await claim(first);
  const outcome = { kind: 'retried', retryInMs: 0 };
  await claims.end([{ job: stale, outcome }]);
  await sql(`UPDATE cluster_jobs SET state = 'waiting'`);
  expect(await claim(first)).toEqual({ ...stale, number: 2, attempt: 2 });
  await expectFenced(stale, [outcome]);
});

it('keeps a resent outcome from ending the attempt that follows retry()', async () => {
  const { claims, table, sql, first, claim, expectFenced } = await start();
  await sql(`DELETE FROM cluster_jobs WHERE id = 'b'`);
  const stale = await claim(first);
  await claims.end([{ job: stale, outcome: FAILED }]);
  await table.retry('a');
  expect(await claim(first)).toMatchObject({ id: 'a', lease: first, attempt: 1 });
  await expectFenced(stale, [FAILED]);
});

it('queues the retries of one statement behind the waiting jobs', async () => {
  const { claims, table, sql, first, claim } = await start();
  const order = async () =>
    (await sql('SELECT id FROM cluster_jobs ORDER BY number')).map(({ id }) => id);
  const add = (id) =>
    sql(
      `INSERT INTO cluster_jobs (id, name, state, priority, created_at, run_at) VALUES (?, 'work', 'waiting', 0, 0, 0)`,
      [id],
    );
  const jobs = [await claim(first), await claim(first)];
  await add('c');
  await claims.end(jobs.map((job) => ({ job, outcome: { kind: 'retried', retryInMs: 0 } })));
  expect(await order()).toEqual(['c', 'a', 'b']);

  await sql(`UPDATE cluster_jobs SET state = 'failed'`);
  await add('d');
  expect(await table.retryFailed('work')).toBe(3);
  expect(await order()).toEqual(['d', 'c', 'a', 'b']);
});

it('treats an attempt from before a restore as abandoned, although its lease exists', async () => {
  const { claims, first, claim, restore, expectFenced } = await start();
  const stale = await claim(first);
  await restore();
  await expectFenced(stale, [COMPLETED, FAILED]);
  expect(await claims.claimed(first, [])).toEqual([]);
  expect(await claims.abandoned()).toMatchObject([{ id: 'a', lease: first }]);
});

it('recovers only the jobs of an expired lease', async () => {
  const { claims, first, second, claim, expire } = await start();
  await claim(first);
  await claim(second);
  expect(await claims.abandoned()).toEqual([]);
  await expire(first);
  expect(await claims.abandoned()).toMatchObject([{ id: 'a', lease: first }]);
});

it('ends a job as canceled if and only if it was canceled', async () => {
  const { claims, sql, first, claim } = await start();
  const job = await claim(first);
  const end = (outcome) => claims.end([{ job, outcome }]);
  expect(await end({ kind: 'canceled' })).toBe(0);
  await sql('UPDATE cluster_jobs SET canceled = 1');
  await claims.handBack(first, 'shutdown');
  expect([await end(COMPLETED), await end(FAILED)]).toEqual([0, 0]);
  expect(await end({ kind: 'canceled' })).toBe(1);
});
