/** The order of the write lock's queue, and the measurement of its pace. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { performance } from '../timers.js';
import { Deadline } from './deadline.js';
import { PriorityLock } from './priority-lock.js';

let now;
let lock;
let order;

beforeEach(() => {
  now = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  [lock, order] = [new PriorityLock('Waiting'), []];
  enqueue('holder');
});
afterEach(() => {
  vi.restoreAllMocks();
});

/** A name that begins with P has priority. */
function enqueue(...names) {
  return names.map((name) =>
    lock.request(
      new Deadline({ priority: name.startsWith('P') }),
      () => order.push(name),
      () => undefined,
    ),
  );
}

function finishAfter(ms) {
  now += ms;
  lock.charge(lock.holder, ms);
  lock.release();
}

const many = (count) => Array.from({ length: count }, () => 'other');

it('serves callers with priority first, and each kind in the order of arrival', () => {
  enqueue('a', 'P1', 'b', 'P2', 'c');

  for (let turn = 0; turn < 5; turn += 1) finishAfter(1);

  expect(order).toEqual(['holder', 'P1', 'P2', 'a', 'b', 'c']);
});

it('gives a constant stream of them a quarter of the time', () => {
  enqueue(...many(2_000), 'P');
  let priorityMs = 0;

  while (now < 10_000) {
    const hasPriority = order.at(-1) === 'P';
    if (hasPriority) enqueue('P');
    priorityMs += hasPriority ? 20 : 0;
    finishAfter(hasPriority ? 20 : 5);
  }

  expect(priorityMs / now).toBeCloseTo(0.25, 1);
});

it('delays the next of them only briefly after a long transaction with priority', () => {
  enqueue(...many(1_000), 'P restore', 'P renewal');
  finishAfter(1);
  finishAfter(60_000);

  const since = now;
  // The others spend their turns in the leader's queue, so they earn nothing.
  while (order.at(-1) !== 'P renewal') {
    now += 50;
    lock.release();
  }

  expect(now - since).toBe(500);
});

it('never serves one of them later than a plain queue would', () => {
  enqueue('P1', 'P2', 'a');
  finishAfter(1);
  finishAfter(400);

  expect(order).toEqual(['holder', 'P1', 'P2']);
});

describe('the backlog', () => {
  it('has the pace since the oldest waiter arrived', () => {
    enqueue(...many(100));
    for (let turn = 0; turn < 100; turn += 1) finishAfter(1);
    enqueue(...many(10), 'P');

    for (const ms of [100, 30, 100, 100]) finishAfter(ms);
    now += 5;

    expect(lock.backlog).toEqual({ waiting: 7, oldestWaitMs: 335, msPerCaller: 115, turnMs: 5 });
  });

  it('leaves out a single pause', () => {
    enqueue(...many(10));

    for (const ms of [5, 1_500]) finishAfter(ms);

    expect(lock.backlog.msPerCaller).toBe(5);
  });

  it('knows the pace of slow turns before one has ended for the oldest waiter', () => {
    enqueue(...many(2));
    for (const ms of [1_500, 1_400]) finishAfter(ms);

    enqueue('new');

    expect(lock.backlog.msPerCaller).toBe(1_400);
  });

  it('counts each write of a batch', () => {
    const waiters = enqueue(...many(40));

    for (let batch = 0; batch < 3; batch += 1) {
      for (const waiter of waiters.splice(0, 9)) lock.withdraw(waiter);
      waiters.shift();
      finishAfter(20);
    }

    expect(lock.backlog.msPerCaller).toBe(2);
  });
});
