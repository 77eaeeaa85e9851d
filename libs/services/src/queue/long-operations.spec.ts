import { describe, expect, it } from 'vitest';
import { captureLog, deferred, untilAborted } from '../services.fixture.js';
import { JobFailedError } from './index.js';
import { manualHandler, start } from './queue.fixture.js';

describe('waitFor', () => {
  it('returns the result of the attempt that succeeds, also afterwards', async () => {
    captureLog();
    const { queue } = await start(({ data, attempt }) =>
      attempt === 1 ? Promise.reject(new Error('again')) : data,
    );
    for (const data of [
      undefined,
      null,
      0,
      false,
      '12',
      { text: `'é😀\0\ud800"` },
      'x'.repeat(60_000),
    ]) {
      const { id } = await queue.add('work', data);
      expect(await Promise.all([queue.waitFor(id), queue.waitFor(id)])).toEqual([data, data]);
      expect(await queue.waitFor(id)).toEqual(data);
      expect(await queue.get(id)).not.toHaveProperty('stack');
    }
  });

  it('completes a job whose result cannot be stored, and tells the waiter', async () => {
    const log = captureLog();
    const results = { TOO_LARGE: 'é'.repeat(50), INVALID_ARGUMENT: new Map() };
    const { queue } = await start(({ data }) => results[data], {}, { maxResultBytes: 100 });
    for (const code of Object.keys(results)) {
      const { id } = await queue.add('work', code);
      await expect(queue.waitFor(id)).rejects.toMatchObject({ code });
      expect(await queue.get(id)).toMatchObject({ state: 'completed', attempts: 1 });
    }
    expect(log).toEqual([expect.stringContaining('exceeds the limit of 100 bytes')]);
  });

  it('rejects if the job cannot complete, or the caller cannot wait', async () => {
    captureLog();
    const { queue, db, close } = await start(() => Promise.reject(new Error('no route')), {
      attempts: 1,
    });
    const errorOf = (...args) => queue.waitFor(...args).catch((error) => error);
    const [failed, removed, { id }] = await queue.addMany(
      ['work', 'other', 'other'].map((name) => ({ name })),
    );
    const controller = new AbortController();
    const errors = [errorOf(removed.id), errorOf(id, { signal: controller.signal }), errorOf(id)];
    expect(await errorOf(failed.id)).toEqual(new JobFailedError(failed.id, 'no route', false));
    expect(await errorOf('unknown')).toMatchObject({ code: 'NOT_FOUND' });
    expect(await errorOf(id, { signal: AbortSignal.abort('early') })).toBe('early');
    expect(await db.transaction(() => errorOf(id))).toMatchObject({ code: 'MISUSE' });
    await queue.remove(removed.id);
    expect(await errors[0]).toMatchObject({ code: 'NOT_FOUND' });
    controller.abort('enough');
    expect(await errors[1]).toBe('enough');
    await close();
    expect(await errors[2]).toMatchObject({ code: 'SHUTTING_DOWN' });
  });

  it('gets every result without a history, and leaves nothing behind', async () => {
    const { queue, sql } = await start(
      ({ data }) => data,
      { concurrency: 50 },
      { keepCompleted: 0 },
    );
    const numbers = [...Array(500).keys()];
    const added = await queue.addMany(numbers.map((data) => ({ name: 'work', data })));
    expect(await Promise.all(added.map(({ id }) => queue.waitFor(id)))).toEqual(numbers);
    await expect
      .poll(() => sql('SELECT id FROM cluster_jobs UNION SELECT job FROM cluster_job_waiters'))
      .toEqual([]);
  });
});

it('stores the latest progress with one write, and the last one with the outcome', async () => {
  const finish = deferred();
  const { queue, seen, db, command } = await start(() => finish);
  const { id } = await queue.add('work');
  await expect.poll(() => seen).toHaveLength(1);
  const statements = [];
  db.logger.logQuery = (text) => statements.push(text);
  const [{ progress }] = seen;
  for (let done = 0; done <= 1_000; done += 1) progress({ done });
  await expect
    .poll(() => command('queue list', 'work'))
    .toMatchObject({ rows: [{ progress: { done: 1_000 } }] });
  expect(statements.filter((text) => text.startsWith('UPDATE cluster_jobs'))).toHaveLength(1);
  expect(() => progress('x'.repeat(5_000))).toThrow('exceeds the limit of 4096 bytes');
  progress('done');
  finish.resolve();
  await queue.waitFor(id);
  expect(await queue.get(id)).toMatchObject({ progress: 'done' });
});

describe('cancel', () => {
  it('ends a job that has not started, which is no failure for the operator', async () => {
    const { queue, command, findings, events, seen } = await start();
    const { id } = await queue.add('work', 1, { delayMs: 3_600_000 });
    const waiting = queue.waitFor(id).catch((error) => error);
    await command('queue cancel', id);
    await queue.cancel(id);
    expect(await waiting).toMatchObject({ canceled: true });
    expect(await queue.get(id)).toMatchObject({ state: 'failed', error: 'The job was canceled' });
    expect([await queue.retryFailed('work'), await findings(), events, seen]).toEqual([
      0,
      [],
      [],
      [],
    ]);
    await queue.retry(id);
    await queue.waitFor(id);
    await expect(queue.cancel(id)).rejects.toMatchObject({ code: 'CONFLICT' });
    await expect(queue.cancel('unknown')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });

  it.each([
    ['throws', ({ signal }) => untilAborted(signal)],
    ['returns', ({ signal }) => untilAborted(signal).catch(() => 'partial')],
  ])('aborts a running job whose handler then %s, and does not retry it', async (_, handle) => {
    const { queue, seen } = await start(handle);
    const { id } = await queue.add('work');
    await expect.poll(() => seen).toHaveLength(1);
    await queue.cancel(id);
    await expect(queue.waitFor(id)).rejects.toMatchObject({ canceled: true });
    expect(seen.map(({ signal }) => signal.reason)).toEqual([expect.any(JobFailedError)]);
  });

  it('takes effect even if the worker has not been notified', async () => {
    const { handle, finish, untilRunning } = manualHandler();
    const { queue, seen, sql, db } = await start(handle, { concurrency: 2 });
    const [{ id }] = await queue.addMany([1, 2].map((data) => ({ name: 'work', data })));
    await untilRunning(1, 2);
    await db.transaction(async () => {
      await sql('UPDATE cluster_jobs SET canceled = 1');
      finish(1);
      await expect(seen[1].assertHeld()).rejects.toBeInstanceOf(JobFailedError);
    });
    await expect(queue.waitFor(id)).rejects.toMatchObject({ canceled: true });
    expect(seen).toHaveLength(2);
    finish(2);
  });
});

describe('addMany', () => {
  it('adds jobs in order, and applies unique keys among them', async () => {
    const { queue } = await start();
    const options = { uniqueKey: `k'é😀"` };
    const added = await queue.addMany([
      { name: 'a', data: 1, options },
      { name: 'a', data: `\0"\ud800`, options: { delayMs: 60_000, priority: 3 } },
      { name: 'a', data: 3, options: { ...options, onDuplicate: 'replace' } },
      { name: 'a', data: 4, options },
      { name: 'b', options },
    ]);
    expect(added.map(({ isDuplicate }) => isDuplicate)).toEqual([false, false, true, true, false]);
    const jobs = await Promise.all(added.map(({ id }) => queue.get(id)));
    expect(jobs.map(({ data }) => data)).toEqual([3, `\0"\ud800`, 3, 3, undefined]);
    expect(await queue.list('a')).toMatchObject([{ state: 'delayed', priority: 3 }, options]);
    expect(await queue.addMany([])).toEqual([]);
  });

  it('adds nothing if one job is invalid, a limit is exceeded or the transaction fails', async () => {
    const { queue, db } = await start();
    const job = { name: 'a' };
    await expect(queue.addMany([job, { name: 'a', opts: {} }])).rejects.toThrow(
      'Invalid job at index 1',
    );
    await expect(queue.addMany('a', [])).rejects.toThrow('needs an array');
    for (const jobs of [
      Array.from({ length: 10_001 }, () => job),
      Array.from({ length: 70 }, () => ({ ...job, data: 'x'.repeat(250_000) })),
    ])
      await expect(queue.addMany(jobs)).rejects.toMatchObject({ code: 'TOO_LARGE' });
    const undone = db.transaction(() =>
      queue.addMany([job, job]).then(() => Promise.reject(new Error('undo'))),
    );
    await expect(undone).rejects.toThrow('undo');
    expect(await queue.list('a')).toEqual([]);
  });
});
