/** An abort ends the wait, regardless of when it happens. */
import { describe, expect, it } from 'vitest';
import { untilAbort } from './until-abort.js';

const never = new Promise<void>(() => undefined);

describe('untilAbort', () => {
  it('waits for the work', async () => {
    const { signal } = new AbortController();

    await expect(untilAbort(Promise.resolve('x'), signal)).resolves.toBe(true);
    await expect(untilAbort(Promise.reject(new Error('no')), signal)).rejects.toThrow('no');
  });

  it('resolves with false if the signal aborts during the wait', async () => {
    const controller = new AbortController();
    const wait = untilAbort(never, controller.signal);
    controller.abort();

    await expect(wait).resolves.toBe(false);
  });

  it('does not wait if the signal is already aborted', async () => {
    await expect(untilAbort(never, AbortSignal.abort())).resolves.toBe(false);
  });
});
