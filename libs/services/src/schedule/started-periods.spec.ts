import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decideTick } from './decide-tick.js';
import {
  periodsUntil,
  rewoundMark,
  withoutPeriods,
  withStart,
  type Period,
} from './started-periods.js';
import { intervalTimetable } from './timetable.js';

const MINUTE = 60_000;
const YEAR = 525_600 * MINUTE;
const START = 56 * YEAR;
const timetable = intervalTimetable(MINUTE);

/** Runs a job every minute. Each phase lasts some minutes, with a clock that is off by `offset`. */
function simulate(phases: readonly (readonly [offset: number, minutes: number])[]) {
  let [lastClaimedTime, real] = [START, START];
  let periods: readonly Period[] = [];
  const starts = phases.map(([offset, minutes]) => {
    const started: number[] = [];
    for (let minute = 0; minute < minutes; minute += 1) {
      const now = (real += MINUTE) + offset;
      lastClaimedTime = rewoundMark(periods, lastClaimedTime, now) ?? lastClaimedTime;
      const facts = { lastClaimedTime, now, catchUpFrom: now, maxLateMs: 5 * MINUTE };
      const decision = decideTick({ ...facts, timetable: withoutPeriods(timetable, periods) });
      if (decision.kind === 'wait') continue;
      lastClaimedTime = decision.time;
      if (!decision.shouldRun) continue;
      periods = withStart(periods, timetable, lastClaimedTime);
      started.push(lastClaimedTime);
    }
    return started;
  });
  return { starts, periods, real };
}

const offset = fc.oneof(
  fc.integer({ min: -30, max: 30 }).map((minutes) => minutes * MINUTE),
  fc.integer({ min: -3, max: 3 }).map((decades) => decades * 10 * YEAR),
);
const phases = fc.array(fc.tuple(offset, fc.integer({ min: 1, max: 10 })), { maxLength: 8 });

it('starts no time twice, however the clock is stepped', async () => {
  await fc.assert(
    fc.property(phases, (steps) => {
      const all = simulate([...steps, [0, 60]]).starts.flat();
      expect(new Set(all).size).toBe(all.length);
    }),
  );
});

it('misses no time after the clock is right again, except those that have already started', async () => {
  await fc.assert(
    fc.property(phases, (steps) => {
      const { starts, real } = simulate([...steps, [0, 10]]);
      const due = Array.from({ length: 9 }, (_, ago) => real - ago * MINUTE);
      expect(starts.flat()).toEqual(expect.arrayContaining(due));
    }),
  );
});

it('keeps one period for uninterrupted runs, and a limited number otherwise', () => {
  expect(simulate([[0, 100]]).periods).toEqual([[START + MINUTE, START + 100 * MINUTE]]);
  const outages = Array.from({ length: 100 }, (_, at) => [at * 10 * MINUTE, 1] as const);
  expect(simulate(outages).periods).toHaveLength(20);
});

it('forgets only the starts after a reset', () => {
  expect(
    periodsUntil(
      [
        [1, 2],
        [4, 8],
        [9, 9],
      ],
      5,
    ),
  ).toEqual([
    [1, 2],
    [4, 5],
  ]);
});
