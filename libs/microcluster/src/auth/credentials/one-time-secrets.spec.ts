import { expect, it } from 'vitest';
import { MAX_UNREDEEMED, OneTimeSecrets } from './one-time-secrets.js';

it('redeems a secret once, and only within its lifetime', () => {
  let now = 0;
  const secrets = new OneTimeSecrets<string>('x_', 100, () => now);
  const [early, late] = [secrets.issue('n1', 'early'), secrets.issue('n1', 'late')];
  now = 99;
  expect([secrets.redeem(early), secrets.redeem(early)]).toEqual(['early', undefined]);
  now = 100;
  expect(secrets.redeem(late)).toBeUndefined();
});

it('drops the oldest secret at the limit', () => {
  const secrets = new OneTimeSecrets<number>('x_', 100, () => 0);
  const issued = Array.from({ length: MAX_UNREDEEMED + 1 }, (_, at) => secrets.issue('n1', at));
  expect(issued.slice(0, 2).map((secret) => secrets.redeem(secret))).toEqual([undefined, 1]);
});
