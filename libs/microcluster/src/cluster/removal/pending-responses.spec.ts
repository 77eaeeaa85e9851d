import { describe, expect, it } from 'vitest';
import { PendingResponses } from './pending-responses.js';

describe('the pending responses of a self-removal', () => {
  it('do not delay a reset while no request is in flight', async () => {
    await expect(new PendingResponses().wait()).resolves.toBeUndefined();
  });

  it('delay a reset until the last of several requests has its response', async () => {
    const responses = new PendingResponses();
    const releases = [responses.expect(), responses.expect()];
    let isOver = false;
    const wait = async () => {
      await responses.wait();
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
});
