import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { SerialQueue } from './serial-queue.js';

it('runs tasks in order, even after one fails', async () => {
  const queue = new SerialQueue();
  const ended: string[] = [];
  const first = queue.run(async () => {
    await nextTurn();
    ended.push('first');
    throw new Error('the disk is full');
  });
  const second = queue.run(async () => ended.push('second'));
  expect(queue.size).toBeGreaterThan(0);

  await expect(first).rejects.toThrow('the disk is full');
  await second;

  expect(ended).toEqual(['first', 'second']);
  expect(queue.size).toBe(0);
});
