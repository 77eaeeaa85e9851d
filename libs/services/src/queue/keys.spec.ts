import { Injectable } from '@nestjs/common';
import { describe, expect, it } from 'vitest';
import { captureLog } from '../services.fixture.js';
import { JobHandler } from './index.js';
import { manualHandler, start } from './queue.fixture.js';

/** The first letter of `data` is the key. */
const keyed = (data, options = {}, name = 'work') => ({
  name,
  data,
  options: { concurrencyKey: data[0], ...options },
});

describe('concurrencyKey', () => {
  it('runs the jobs of a key one at a time, by priority and order, without delaying other keys', async () => {
    const { handle, finish, untilRunning } = manualHandler();
    const { queue } = await start(handle, { concurrency: 3 });
    await queue.addMany([...Array.from({ length: 2_500 }, (_, at) => keyed(`a${at}`)), keyed('b')]);
    await untilRunning('a0', 'b');
    expect(await queue.summaries()).toMatchObject([{ active: 2, waiting: 2_499 }]);
    expect(await queue.list('work', { state: 'waiting', limit: 1 })).toMatchObject([
      { state: 'waiting', concurrencyKey: 'a' },
    ]);
    await queue.addMany([keyed('a-urgent', { priority: 1 })]);
    finish('a0');
    await untilRunning('a-urgent', 'b');
    finish('a-urgent');
    await untilRunning('a1', 'b');
    expect(await queue.clear('work', 'waiting')).toBe(2_498);
    ['a1', 'b'].forEach(finish);
  });

  it('is shared by all names, and is not held by a job that cannot start', async () => {
    const { handle, finish, untilRunning } = manualHandler();
    @Injectable()
    class Second {
      @JobHandler('second')
      work(job) {
        return handle(job);
      }
    }
    const { queue } = await start(handle, { concurrency: 3 }, {}, [Second]);
    await queue.addMany([
      keyed('a', {}, 'no handler'),
      keyed('a', { delayMs: 3_600_000 }),
      keyed('x1'),
      keyed('x2'),
      keyed('a1'),
      keyed('a2', {}, 'second'),
      keyed('a3'),
    ]);
    for (const data of ['a1', 'a2', 'a3']) {
      await untilRunning(data, 'x1');
      finish(data);
    }
    await expect
      .poll(() => queue.summaries())
      .toMatchObject([{ waiting: 1 }, { completed: 1 }, { completed: 2 }]);
    await queue.pause('work');
    finish('x1');
  });
});

describe('onDuplicate', () => {
  it.each([
    ['rerun', 2],
    ['replace', 3],
  ])('%s queues one run behind an active job', async (onDuplicate, expected) => {
    const { handle, finish, untilRunning } = manualHandler();
    const { queue, data } = await start(handle, { concurrency: 3 });
    const add = (value) => queue.add('work', value, { uniqueKey: 'k', onDuplicate });
    await add(1);
    await untilRunning(1);
    const { id, isDuplicate } = await add(2);
    expect([isDuplicate, await add(3)]).toEqual([false, { id, isDuplicate: true }]);
    expect(await queue.add('work', 4, { uniqueKey: 'k' })).toEqual({ id, isDuplicate: true });
    await queue.add('work', 9);
    await untilRunning(1, 9);
    expect(await queue.get(id)).toMatchObject({ state: 'waiting', uniqueKey: 'k' });
    [1, 9].forEach(finish);
    await untilRunning(expected);
    finish(expected);
    expect([await queue.waitFor(id), data()]).toEqual([expected, [1, 9, expected]]);
  });

  it('replaces the data and the options of a job that waits for a retry', async () => {
    captureLog();
    const { queue, until } = await start(({ data }) => data ?? Promise.reject(new Error('empty')), {
      backoffMs: 3_600_000,
    });
    const { id } = await queue.add('work', undefined, { uniqueKey: 'k' });
    await until(id, 'delayed');
    await queue.add('work', 'new', { uniqueKey: 'k', onDuplicate: 'replace', priority: 2 });
    expect(await queue.waitFor(id)).toBe('new');
    expect(await queue.get(id)).toMatchObject({ attempts: 1, priority: 2 });
  });

  it('never treats a job as the duplicate of a canceled one', async () => {
    const { handle, finish, untilRunning } = manualHandler();
    const { queue } = await start(handle, { concurrency: 3 });
    const add = (value) => queue.add('work', value, { uniqueKey: 'k' });
    const first = await add(1);
    await untilRunning(1);
    await queue.cancel(first.id);
    await queue.cancel((await add(2)).id);
    expect(await add(3)).toMatchObject({ isDuplicate: false });
    finish(1);
    await untilRunning(3);
    finish(3);
  });
});
