import { performance as nodePerformance } from 'node:perf_hooks';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DqliteError } from '../errors/index.js';
import { performance } from '../timers.js';
import { Deadline } from './deadline.js';
import { PoolSlots } from './pool-slots.js';

function fullPool() {
  let now = performance.now();
  for (const clock of [performance, nodePerformance])
    vi.spyOn(clock, 'now').mockImplementation(() => now);
  const pool = new PoolSlots(1);
  onTestFinished(() => {
    pool.close(new DqliteError('CLOSED', { what: 'The pool' }));
    vi.restoreAllMocks();
  });
  const slots = pool.of('stream');
  slots.tryAcquire();
  return {
    slots,
    wait: () => void slots.acquire(new Deadline()).catch(() => undefined),
    pass: (ms: number) => (now += ms),
    exhausted: () => PoolSlots.exhaustedBy([pool]),
  };
}

it('is exhausted after 5 s without a free slot, until one is returned', () => {
  const { slots, pass, exhausted } = fullPool();

  pass(4_900);
  expect(exhausted()).toEqual([]);
  pass(200);
  expect(exhausted()).toEqual(['streams']);
  slots.release();
  expect(exhausted()).toEqual([]);
});

it.each([
  { queue: 1, expected: [] },
  { queue: 20, expected: ['streams'] },
])(
  'judges a pool that passes on its slots by the wait of $queue callers',
  ({ queue, expected }) => {
    const { slots, wait, pass, exhausted } = fullPool();
    for (let i = 0; i < queue; i++) wait();

    for (let i = 0; i < 100; i++) {
      pass(100);
      slots.release();
      wait();
    }

    expect(exhausted()).toEqual(expected);
  },
);
