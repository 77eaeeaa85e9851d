import { expect, it } from 'vitest';
import { Settling, TransferBackoff } from './pacing.js';

const seconds = (length: number) => Array.from({ length }, (_, second) => second);

it('settles ten seconds after a value has stopped flapping', () => {
  const settling = new Settling();
  const valueAt = (second: number) => ({ voters: [second < 60 && second % 10 === 9 ? 2n : 1n] });
  expect(seconds(100).find((second) => settling.observe(valueAt(second), second * 1000))).toBe(70);
});

it('doubles the delay for one voter up to the limit, and forgets it after a quiet time', () => {
  const backoff = new TransferBackoff(60_000);
  const attempts = [];
  for (const second of seconds(410).filter((it) => it < 200 || it >= 400)) {
    if (!backoff.allows(1n, second * 1000)) continue;
    backoff.recordAttempt(1n, second * 1000);
    attempts.push(second);
  }
  expect(attempts).toEqual([0, 5, 15, 35, 75, 135, 195, 400, 405]);
  expect(backoff.allows(2n, 405_000)).toBe(true);
});
