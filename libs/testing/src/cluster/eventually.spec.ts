/** Polling with a timeout. */
import { describe, expect, it } from 'vitest';
import { WaitTimeoutError, eventually } from './eventually.js';

describe('eventually', () => {
  it('retries until the attempt returns a value', async () => {
    let attempts = 0;
    const found = eventually('the third', 5_000, async () => {
      attempts += 1;
      return attempts < 3 ? undefined : attempts;
    });
    expect(await found).toBe(3);
  });

  it('times out with the last error', async () => {
    const waiting = eventually('rain', 60, async () => {
      throw new Error('sunshine');
    });
    await expect(waiting).rejects.toThrow(
      new WaitTimeoutError('Timed out after 60 ms waiting for rain: sunshine'),
    );
  });

  it('does not wait for an attempt that hangs', async () => {
    const waiting = eventually('a response', 60, () => new Promise<undefined>(() => undefined));
    await expect(waiting).rejects.toThrow('the last attempt did not finish');
  });
});
