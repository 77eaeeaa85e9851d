/** Crashes, timeouts and restores. */
import { Injectable } from '@nestjs/common';
import { describe, expect, it, vi } from 'vitest';
import { LeaseNotices } from '../leases/lease-notices.js';
import { captureLog, deferred, untilAborted } from '../services.fixture.js';
import { decideClaims, DRAIN_MS, SEPARATION_MS } from './decide-claims.js';
import { JobHandler } from './index.js';
import { JobClaims } from './job-claims.js';
import { expireLease, manualHandler, start } from './queue.fixture.js';

describe('a crash', () => {
  it('is a failed attempt, with backoff, an event, a log line and a metric', async () => {
    const log = captureLog();
    const member = await start(({ signal }) => untilAborted(signal), {
      attempts: 2,
      backoffMs: 3_600_000,
    });
    const { queue, seen, until, events, metrics } = member;
    const { id } = await queue.add('work');
    await expect.poll(() => seen).toHaveLength(1);
    await expireLease(member);
    await until(id, 'delayed');
    const { runAt, createdAt } = await queue.get(id);
    expect(runAt - createdAt).toBeGreaterThanOrEqual(3_600_000);
    await queue.runNow(id);
    await expect.poll(() => seen).toHaveLength(2);
    await expireLease(member);
    await expect(queue.waitFor(id)).rejects.toThrow(
      'The attempt was interrupted, because n1 lost its lease',
    );
    await expect.poll(() => events).toEqual(['job-interrupted', 'job-failed']);
    expect(log).toEqual([expect.stringContaining(id), expect.stringContaining(id)]);
    expect(seen[0].signal.reason).toMatchObject({ code: 'LEASE_LOST' });
    expect((await metrics()).match(/name="work",outcome=.*/g)).toEqual([
      'name="work",outcome="retried"} 1',
      'name="work",outcome="failed"} 1',
    ]);
  });

  it.each([2, 5])('fails only the jobs that cause it, with %i attempts', async (attempts) => {
    captureLog();
    let crash;
    const member = await start(
      async ({ data, signal }) => {
        if (data === 'poison') crash ??= expireLease(member).finally(() => (crash = undefined));
        await member.sql('SELECT 1');
        if (crash) await untilAborted(signal);
        signal.throwIfAborted();
      },
      { attempts, concurrency: 5 },
    );
    const kinds = Array.from({ length: 20 }, (_, at) => (at % 7 === 2 ? 'poison' : 'healthy'));
    const added = await member.queue.addMany(kinds.map((data) => ({ name: 'work', data })));
    const outcomes = added.map(({ id }) =>
      member.queue.waitFor(id).then(
        () => 'healthy',
        () => 'poison',
      ),
    );
    expect(await Promise.all(outcomes)).toEqual(kinds);
  });

  it('does not free the key of a handler that still runs on a reachable member', async () => {
    captureLog();
    const { handle, finish, untilRunning } = manualHandler();
    const member = await start(handle, { concurrency: 3, attempts: 1 });
    const options = { concurrencyKey: 'k' };
    const [{ id }] = await member.queue.addMany(
      [1, 2].map((data) => ({ name: 'work', data, options })),
    );
    await untilRunning(1);
    await expireLease(member);
    await member.until(id, 'failed');
    await member.queue.add('work', 3);
    await untilRunning(1, 3);
    [1, 3].forEach(finish);
    await untilRunning(2);
    expect(member.data()).toEqual([1, 3, 2]);
    finish(2);
  });

  it('delays other jobs only for the last attempt of a suspect', () => {
    const handler = { clusterConcurrency: 9 };
    const decide = (suspect, job, now = 0) =>
      decideClaims(
        [
          {
            handler,
            freeSlots: 3,
            waiting: 1,
            blocked: null,
            suspect: { number: 7, running: 1, ...suspect },
          },
        ],
        [{ job, startedAt: 0 }],
        now,
      );
    const [theSuspect, others] = [[{ handler, count: 1, suspect: 7 }], [{ handler, count: 3 }]];
    expect(decide({}, {})).toEqual(theSuspect);
    expect(decide({}, { suspect: 1, attempt: 2, maxAttempts: 3 })).toEqual(others);
    expect(decide({}, { suspect: 1, attempt: 3, maxAttempts: 3 })).toEqual([]);
    const last = { attempt: 3, maxAttempts: 3 };
    expect(decide({}, { ...last, suspect: 1 }, SEPARATION_MS)).toEqual(theSuspect);
    expect(decide({ crashes: 2 }, { ...last, suspect: 1 }, SEPARATION_MS)).toEqual(others);
    expect(decide({}, { ...last, suspect: 2 }, SEPARATION_MS)).toEqual([]);
    expect(decide({ isLastAttempt: 1 }, {})).toEqual([]);
    expect(decide({ isLastAttempt: 1 }, {}, DRAIN_MS)).toEqual(theSuspect);
    expect(decide({ isLastAttempt: 1, running: 9 }, {})).toEqual(others);
  });
});

describe('a worker that has lost its claim', () => {
  it.each(['DELETE FROM cluster_leases', 'UPDATE cluster_jobs SET attempts = 2'])(
    'fails assertHeld() right after %s',
    async (statement) => {
      captureLog();
      const { queue, seen, db, sql } = await start(
        ({ signal }) => untilAborted(signal),
        {},
        { shutdownGraceMs: 0 },
      );
      await queue.add('work');
      await expect.poll(() => seen).toHaveLength(1);
      // The worker cannot see the change before the commit.
      await db.transaction(async () => {
        await sql(statement);
        await expect(seen[0].assertHeld()).rejects.toMatchObject({ code: 'LEASE_LOST' });
      });
    },
  );

  it('does not start a job that it was still reading', async () => {
    captureLog();
    const member = await start();
    const claims = member.get(JobClaims);
    const claimed = claims.claimed.bind(claims);
    vi.spyOn(claims, 'claimed').mockImplementationOnce((...args) =>
      claimed(...args).finally(() => expireLease(member)),
    );
    await member.queue.waitFor((await member.queue.add('work')).id);
    expect(member.seen).toMatchObject([{ attempt: 2 }]);
  });

  it('starts the next attempt under a new lease, although the former handler still runs', async () => {
    captureLog();
    const finish = deferred();
    const member = await start(({ attempt }) => (attempt === 1 ? finish : 'second'), {
      concurrency: 2,
    });
    const { id } = await member.queue.add('work');
    await expect.poll(() => member.seen).toHaveLength(1);
    await expireLease(member);
    expect(await member.queue.waitFor(id)).toBe('second');
    finish.resolve();
  });

  it('reserves the key of a timed-out handler again', async () => {
    captureLog();
    const { handle, finish } = manualHandler();
    const member = await start(handle, { timeoutMs: 10, attempts: 1 });
    const reserved = () =>
      member.sql(`SELECT token FROM cluster_leases WHERE key LIKE 'queue-key:%'`);
    const { id } = await member.queue.add('work', 1, { concurrencyKey: 'k' });
    await member.until(id, 'failed');
    const [{ token }] = await reserved();
    await member.sql('DELETE FROM cluster_leases WHERE token = ?', [token]);
    member.get(LeaseNotices).announce({ token, reason: 'expired' });
    await expect.poll(reserved).toHaveLength(1);
    finish(1);
  });
});

it.each([
  [{ concurrency: 1 }, {}],
  [{ concurrency: 5, clusterConcurrency: 1 }, {}],
  [{ concurrency: 5 }, { concurrencyKey: 'k' }],
])('counts a timed-out handler toward %o and %o until it returns', async (limits, options) => {
  captureLog();
  @Injectable()
  class Probe {
    @JobHandler('probe')
    probe() {}
  }
  const { handle, finish, untilRunning } = manualHandler();
  const { queue, data } = await start(handle, { ...limits, timeoutMs: 10, attempts: 1 }, {}, [
    Probe,
  ]);
  const [{ id }] = await queue.addMany(
    [1, 2].map((value) => ({ name: 'work', data: value, options })),
  );
  await expect(queue.waitFor(id)).rejects.toThrow('took longer than 10 ms');
  await queue.remove(id);
  await queue.waitFor((await queue.add('probe')).id);
  expect(data()).toEqual([1]);
  finish(1);
  await untilRunning(2);
});

it('fences the jobs that run during a restore, and repeats those of the backup', async () => {
  const { queue, seen, db, backUp, admin, events } = await start(
    ({ signal }) => untilAborted(signal),
    { concurrency: 2, attempts: 2 },
    { shutdownGraceMs: 0 },
  );
  await queue.add('work', 'in the backup');
  await expect.poll(() => seen).toHaveLength(1);
  const backup = await backUp();
  const waiting = queue.waitFor((await queue.add('work', 'later')).id).catch((error) => error);
  await expect.poll(() => seen).toHaveLength(2);
  await admin().restore(backup);
  await expect(db.transaction(seen[0].assertHeld)).rejects.toMatchObject({ code: 'LEASE_LOST' });
  await expect.poll(() => seen.map(({ signal }) => signal.aborted)).toEqual([true, true, false]);
  expect(seen[2]).toMatchObject({ data: 'in the backup', attempt: 2 });
  await db.transaction(seen[2].assertHeld);
  expect([await waiting, events]).toMatchObject([{ code: 'NOT_FOUND' }, ['backup-restored']]);
});
