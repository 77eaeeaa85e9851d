import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { agreesWith, decideTime } from './decide-time.js';

const NOW = Date.parse('2030-01-01');
const at = (time: number) => ({ earliest: time, latest: time });
const decide = (...times: number[]) => decideTime([at(times[0] ?? 0), ...times.slice(1).map(at)]);

it('is the right time if most clocks are right, and contains it if half are', async () => {
  const wrong = fc.array(fc.integer({ min: 0, max: 2 * NOW }), { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(wrong, (times) => {
      const right = times.map(() => NOW);
      expect(decide(...times, ...right, NOW)).toEqual(at(NOW));
      const { earliest, latest } = decide(...times, ...right);
      expect([earliest <= NOW, NOW <= latest]).toEqual([true, true]);
    }),
  );
});

it('ignores clocks that have lost their time, unless all have', () => {
  const lost = Date.parse('2000-01-01');
  expect(decide(lost, lost, NOW)).toEqual(at(NOW));
  expect(decide(lost, lost, 0)).toEqual(at(lost));
});

it('counts neither of two clocks that disagree as wrong', () => {
  const ahead = NOW + 3_600_000;
  expect([NOW, ahead].map((time) => agreesWith(at(time), decide(NOW, ahead)))).toEqual([
    true,
    true,
  ]);
  expect(agreesWith(at(ahead), decide(NOW, NOW, ahead))).toBe(false);
});
