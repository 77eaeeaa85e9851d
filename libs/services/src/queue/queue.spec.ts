import { Readable } from 'node:stream';
import { Injectable, Scope } from '@nestjs/common';
import { describe, expect, it } from 'vitest';
import { captureLog, deferred, startMember } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, UnrecoverableError } from './index.js';
import { retryDelayMs } from './job-handler.js';
import { start } from './queue.fixture.js';
import { diagnoseQueue } from './queue-findings.js';

describe('add', () => {
  it('passes the data to the handler, and keeps the job without its data', async () => {
    const { queue, seen, until, metrics } = await start();
    const data = { text: `'é😀\0"`, list: [1.5, null], at: new Date(0) };
    const { id } = await queue.add('work', data);
    await until(id, 'completed');
    expect(seen).toMatchObject([
      { id, name: 'work', attempt: 1, data: { ...data, at: '1970-01-01T00:00:00.000Z' } },
    ]);
    expect(await queue.get(id)).toMatchObject({
      attempts: 1,
      member: 'n1',
      data: undefined,
      finishedAt: expect.any(Date),
    });
    expect(await metrics()).toContain('microcluster_queue_jobs{name="work",state="completed"} 1');
  });

  it('adds a job only if its transaction commits', async () => {
    const { queue, db, until, data } = await start();
    const rolledBack = db.transaction(async () => {
      await queue.add('work', 'rolled back');
      throw new Error('undo');
    });
    await expect(rolledBack).rejects.toThrow('undo');
    const runner = db.createQueryRunner();
    await runner.startTransaction();
    await queue.add('work', 'rolled back on a runner', { manager: runner.manager });
    await runner.rollbackTransaction();
    await runner.release();
    const { id } = await db.transaction(() => queue.add('work', 'committed'));
    await until(id, 'completed');
    expect(data()).toEqual(['committed']);
  });

  it('adds a job once, with the attempt of an optimistic transaction that commits', async () => {
    const { queue, db, until, data, sql, metrics } = await start();
    let attempts = 0;
    const { id } = await db.optimisticTransaction(async (_, writes) => {
      attempts += 1;
      await sql('SELECT iif(?, random(), 0)', [Number(attempts === 1)]);
      writes.add({
        sql: 'INSERT INTO log (entry) VALUES (?)',
        parameters: [`attempt ${attempts}`],
      });
      await expect(queue.waitFor('0')).rejects.toMatchObject({ code: 'MISUSE' });
      return queue.add('work', attempts);
    });
    await until(id, 'completed');
    expect([data(), await sql('SELECT entry FROM log')]).toEqual([[2], [{ entry: 'attempt 2' }]]);
    expect((await metrics()).match(/^microcluster_optimistic_.*/gm)).toEqual([
      'microcluster_optimistic_attempts_total 2',
      'microcluster_optimistic_conflicts_total 1',
      'microcluster_optimistic_locked_total 2',
    ]);
  });

  it('starts jobs by priority and then in order, and a delayed job after its delay', async () => {
    const { queue, until, data, command } = await start();
    await command('queue pause', 'work');
    const { id: never } = await queue.add('work', 'much later', {
      delayMs: 3_600_000,
      priority: 9,
    });
    for (const [name, priority] of [
      ['b', 0],
      ['a', 5],
      ['d', -1],
      ['c', 0],
    ])
      await queue.add('work', name, { priority });
    expect(await command('queue list')).toMatchObject({
      rows: [{ name: 'work', paused: true, waiting: 4, delayed: 1 }],
    });
    await command('queue resume', 'work');
    const began = performance.now();
    await until((await queue.add('work', 'later', { delayMs: 200, priority: -2 })).id, 'completed');
    expect(performance.now() - began).toBeGreaterThanOrEqual(199);
    expect(data()).toEqual(['a', 'b', 'c', 'd', 'later']);
    await command('queue run', never);
    await until(never, 'completed');
    await expect(queue.runNow(never)).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  it('ignores a job whose unique key belongs to an unfinished job', async () => {
    const finish = deferred();
    const { queue, until } = await start(() => finish);
    const first = await queue.add('work', 1, { uniqueKey: 'k' });
    await until(first.id, 'active');
    expect(await queue.add('work', 2, { uniqueKey: 'k' })).toEqual({
      id: first.id,
      isDuplicate: true,
    });
    expect((await queue.add('other', 2, { uniqueKey: 'k' })).isDuplicate).toBe(false);
    await expect(queue.remove(first.id)).rejects.toMatchObject({ code: 'CONFLICT' });
    finish.resolve();
    await until(first.id, 'completed');
    expect((await queue.add('work', 3, { uniqueKey: 'k' })).isDuplicate).toBe(false);
  });

  it('accepts instances whose JSON has their content', async () => {
    const { queue } = await start();
    class Empty {}
    const data = [new Empty(), Object.create(null), new URL('http://a/'), { a: undefined }];
    const { id } = await queue.add('other', data);
    expect((await queue.get(id)).data).toEqual([{}, {}, 'http://a/', {}]);
  });

  it('rejects data that is too large or would change, and invalid options', async () => {
    const { queue } = await start(undefined, {}, { maxDataBytes: 100 });
    const circular = {};
    circular.self = circular;
    for (const data of [
      circular,
      1n,
      () => 1,
      { a: new Map() },
      [NaN],
      { file: Buffer.from('x') },
      Symbol('s'),
      new Date(NaN),
      [new Date(NaN)],
      new Blob(['x']),
      new Headers({ a: 'b' }),
      new URLSearchParams('a=b'),
      new FormData(),
      new Response('x'),
      new WeakMap(),
      new SharedArrayBuffer(1),
      [1].values(),
      Readable.from([]),
      new ReadableStream(),
      new (class {
        #cents = 5;
        get cents() {
          return this.#cents;
        }
      })(),
    ]) {
      await expect(queue.add('work', data)).rejects.toThrow(
        'The data of the job "work" cannot be stored as JSON',
      );
    }
    await expect(queue.add('work', 'é'.repeat(50))).rejects.toMatchObject({
      code: 'TOO_LARGE',
      status: 413,
    });
    for (const options of [
      { delayMs: -1 },
      { delayMs: NaN },
      { delay: 5 },
      { priority: 0.5 },
      { uniqueKey: '' },
      { attempts: 0 },
      { concurrencyKey: '' },
      { onDuplicate: 'replace' },
      { uniqueKey: 'k', onDuplicate: 'merge' },
    ]) {
      await expect(queue.add('work', 1, options)).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
      });
    }
    await expect(queue.add('', 1)).rejects.toThrow('Invalid job name');
    expect(await queue.list('work')).toEqual([]);
  });
});

describe('a handler', () => {
  it.each([
    [{ concurrency: 3 }, 3],
    [{ concurrency: 3, clusterConcurrency: 2 }, 2],
  ])('with %o runs %i jobs at once', async (options, expected) => {
    const finish = deferred();
    let [running, most] = [0, 0];
    const { queue, seen } = await start(async () => {
      most = Math.max(most, ++running);
      await finish;
      running -= 1;
    }, options);
    await Promise.all(Array.from({ length: 10 }, (_, at) => queue.add('work', at)));
    await expect.poll(() => running).toBe(expected);
    finish.resolve();
    await expect.poll(() => queue.summaries()).toMatchObject([{ completed: 10 }]);
    expect([most, seen.length]).toEqual([expected, 10]);
  });

  it('is retried, then fails visibly, and can be retried by an operator', async () => {
    const log = captureLog();
    let isBroken = true;
    const { queue, seen, until, command, findings, events } = await start(
      () => isBroken && Promise.reject(new Error('no route')),
      { attempts: 3 },
    );
    const { id } = await queue.add('work', 'x');
    await until(id, 'failed');
    expect(seen.map(({ attempt }) => attempt)).toEqual([1, 2, 3]);
    expect(await queue.get(id)).toMatchObject({
      error: 'no route',
      stack: expect.stringContaining('queue.spec.ts'),
      data: 'x',
    });
    await expect.poll(() => [log.length, events]).toEqual([3, ['job-failed']]);
    expect(await findings()).toMatchObject([
      { check: 'queue', problem: 'The queue "work" has 1 job that failed' },
    ]);
    isBroken = false;
    expect(await command('queue retry', 'work')).toEqual({ message: 'Retrying 1 job' });
    await until(id, 'completed');
    await expect(command('queue retry', id)).rejects.toThrow('Only a failed job can be retried');
    await expect(command('queue pause', 'wrok')).rejects.toThrow(
      'There is no handler and no job with the name "wrok"',
    );
  });

  it('fails at once with an UnrecoverableError, and at its timeout even if it hangs', async () => {
    captureLog();
    const { queue, seen, until } = await start(
      ({ data }) =>
        data === 'hang'
          ? new Promise(() => undefined)
          : Promise.reject(new UnrecoverableError('bad')),
      { timeoutMs: 20, concurrency: 2 },
    );
    const hanging = await queue.add('work', 'hang', { attempts: 1 });
    await until((await queue.add('work', 'bad')).id, 'failed');
    await until(hanging.id, 'failed');
    expect(await queue.get(hanging.id)).toMatchObject({
      state: 'failed',
      error: 'The attempt took longer than 20 ms',
    });
    expect(seen.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  });

  it('is not called again while the write of its result keeps failing, which is logged once', async () => {
    const log = captureLog();
    const { queue, seen, until, sql } = await start();
    await sql(
      `CREATE TRIGGER fault BEFORE UPDATE ON cluster_jobs WHEN new.state = 'completed' BEGIN SELECT RAISE(ABORT, 'fault'); END`,
    );
    const { id } = await queue.add('work');
    await expect.poll(() => log).toHaveLength(1);
    await queue.add('work');
    await expect.poll(() => seen).toHaveLength(2);
    await sql('DROP TRIGGER fault');
    await until(id, 'completed');
    expect([seen.length, log.length]).toEqual([2, 1]);
  });

  it("runs for an operator's retry while the write of another result keeps failing", async () => {
    const log = captureLog();
    let isBroken = true;
    const { queue, until, sql, data } = await start(
      (job) => (job.data === 'retried' && isBroken ? Promise.reject(new Error('no disk')) : 1),
      { attempts: 1 },
    );
    await sql(
      `CREATE TRIGGER fault BEFORE UPDATE ON cluster_jobs WHEN new.state = 'completed' BEGIN SELECT RAISE(ABORT, 'fault'); END`,
    );
    await queue.add('work', 'other');
    await expect.poll(() => log).toHaveLength(1);
    const { id } = await queue.add('work', 'retried');
    await until(id, 'failed');
    isBroken = false;
    await queue.retry(id);
    await expect.poll(() => queue.get(id), { interval: 10 }).toMatchObject({ attempts: 1 });
    await sql('DROP TRIGGER fault');
    await queue.waitFor(id);
    expect(data()).toEqual(['other', 'retried', 'retried']);
  });

  it('must have the default scope and a unique name', async () => {
    @Injectable({ scope: Scope.REQUEST })
    class Scoped {
      @JobHandler('a')
      a() {}
    }
    @Injectable()
    class Twice {
      @JobHandler('a')
      a() {}
      @JobHandler('a')
      b() {}
    }
    const startWith = (provider) =>
      startMember({ imports: [ClusterQueueModule.forRoot()], providers: [provider] });
    await expect(startWith(Scoped)).rejects.toThrow(
      'Scoped uses @JobHandler(), but is request-scoped',
    );
    await expect(startWith(Twice)).rejects.toThrow(
      'Twice.a() and Twice.b() both use @JobHandler() with the name "a"',
    );
  });
});

it('caps the history of each name, and leaves the jobs of unknown names alone', async () => {
  captureLog();
  const { queue, seen } = await start(
    ({ data }) => data % 2 && Promise.reject(new Error('odd')),
    { attempts: 1 },
    { keepCompleted: 2, keepFailed: 3 },
  );
  await queue.add('of another release');
  for (let at = 0; at < 12; at += 1) await queue.add('work', at);
  await expect.poll(() => seen).toHaveLength(12);
  await expect
    .poll(() => queue.summaries())
    .toMatchObject([
      { name: 'of another release', waiting: 1 },
      { name: 'work', active: 0, completed: 2, failed: 3 },
    ]);
  expect(await queue.clear('work', 'failed')).toBe(3);
});

it('keeps the newest jobs in the history after the clock has gone back', async () => {
  const { queue, sql } = await start(undefined, {}, { keepCompleted: 1 });
  await queue.waitFor((await queue.add('work')).id);
  await sql('UPDATE cluster_jobs SET finished_at = finished_at + 3600000');
  const { id } = await queue.add('work');
  await expect.poll(() => queue.list('work')).toMatchObject([{ id, state: 'completed' }]);
});

it('moves a large backlog in batches', async () => {
  const { queue, sql, db } = await start();
  await queue.addMany(
    Array.from({ length: 2_500 }, () => ({ name: 'other', options: { delayMs: 3_600_000 } })),
  );
  await sql('UPDATE cluster_jobs SET run_at = 0');
  const statements = [];
  db.logger.logQuery = (text) => statements.push(text);
  await queue.resume('other');
  await expect.poll(() => queue.summaries()).toMatchObject([{ waiting: 2_500 }, {}]);
  expect((await queue.summaries())[0].longestWaitMs).toBeGreaterThan(3_600_000);
  expect(await queue.clear('other', 'waiting')).toBe(2_500);
  expect(statements.filter((text) => /^(UPDATE|DELETE FROM) cluster_jobs/.test(text))).toHaveLength(
    6,
  );
});

it('restores the jobs of a backup, and runs those that were active in it', async () => {
  const finish = deferred();
  const { queue, until, data, backUp, admin } = await start(() => finish);
  const { id } = await queue.add('work', 'in the backup');
  await until(id, 'active');
  const backup = await backUp();
  finish.resolve();
  await until(id, 'completed');
  const later = await queue.add('other');
  await admin().restore(backup);
  expect(await queue.get(later.id)).toBeUndefined();
  await queue.resume('work');
  await expect.poll(data).toEqual(['in the backup', 'in the backup']);
});

it('doubles the delay of retries up to the limit', () => {
  const options = { backoffMs: 100, maxBackoffMs: 1_000 };
  expect([1, 2, 3, 4, 5, 5_000].map((attempt) => retryDelayMs(options, attempt, 0))).toEqual([
    100, 200, 400, 800, 1_000, 1_000,
  ]);
  expect(retryDelayMs(options, 2, 1)).toBe(250);
});

it('tells the operator about jobs that no member processes, with a command that can be pasted', () => {
  const summary = {
    name: "it's",
    paused: false,
    failed: 0,
    completed: 0,
    delayed: 0,
    waiting: 2,
    active: 0,
    longestWaitMs: 61_000,
  };
  expect(diagnoseQueue(summary, [summary], [])).toMatchObject([
    { repair: expect.stringContaining(`clear 'it'\\''s' waiting`) },
  ]);
  expect(diagnoseQueue({ ...summary, active: 1 }, [summary], [])).toEqual([]);
});
