import { expect, it } from 'vitest';
import { LoginLimits } from './login-limits.js';

function guess(limits: LoginLimits, fields: object, now = 0): boolean {
  try {
    const guesser = { name: 'alice', source: '192.0.2.1', isKnown: false, ...fields };
    limits.requireAttempt(guesser, now);
    limits.countFailure(guesser, now);
    return true;
  } catch {
    return false;
  }
}
const admitted = (attempt: (at: number) => boolean) =>
  Array.from({ length: 100 }, (_, at) => attempt(at)).filter(Boolean).length;

it('gives an address, or an IPv6 network, ten guesses and then one a minute', () => {
  const limits = new LoginLimits();
  const from = (at: number) => ({ name: `user${at}`, source: `2001:db8::${at}` });

  expect(admitted((at) => guess(limits, from(at)))).toBe(10);
  expect(() => limits.requireAttempt({ ...from(0), isKnown: false }, 45_000)).toThrow(
    'retry in 15 s',
  );
  expect(admitted((at) => guess(limits, from(at), 60_000))).toBe(1);
});

it('gives a name twenty guesses in any case, and a known client ten more', () => {
  const limits = new LoginLimits();

  expect(
    admitted((at) => guess(limits, { name: at % 2 ? 'ALICE' : 'alice', source: `10.0.0.${at}` })),
  ).toBe(20);
  expect(admitted(() => guess(limits, { isKnown: true }))).toBe(10);
});

it('never lets an address that guesses all day exhaust a name', () => {
  const limits = new LoginLimits();
  const operator = { name: 'alice', source: '192.0.2.2', isKnown: false };

  for (let now = 0; now < 86_400_000; now += 20_000) {
    guess(limits, {}, now);
    expect(() => limits.requireAttempt(operator, now)).not.toThrow();
  }
});

it('limits the new sessions of one user', () => {
  const limits = new LoginLimits();
  for (let count = 0; count < 100; count++) limits.countSession('alice', 0);

  expect(() => limits.countSession('alice', 0)).toThrow('retry in 30 s');
  expect(() => limits.countSession('bob', 0)).not.toThrow();
});
