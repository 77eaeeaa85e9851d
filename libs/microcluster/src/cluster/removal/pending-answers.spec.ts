import { describe, expect, it } from 'vitest';
import { PendingAnswers } from './pending-answers.js';

describe('the pending responses of a self-removal', () => {
  it('do not delay a reset while no request is in flight', async () => {
    await expect(new PendingAnswers().wait()).resolves.toBeUndefined();
  });

  it('delay a reset until the last of several requests has its response', async () => {
    const answers = new PendingAnswers();
    const releases = [answers.expect(), answers.expect()];
    let isOver = false;
    const wait = async () => {
      await answers.wait();
      isOver = true;
    };
    const waiting = wait();
    releases[0]?.();
    releases[0]?.();
    await Promise.resolve();
    expect(isOver).toBe(false);
    releases[1]?.();
    await waiting;
    expect(isOver).toBe(true);
  });

  it('let a reset proceed on timeout', async () => {
    const answers = new PendingAnswers();
    answers.expect();
    await expect(answers.wait(10)).resolves.toBeUndefined();
  });
});
