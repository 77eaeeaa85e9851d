/**
 * Remembers which planned times have started, so that a job can follow a clock that has gone back without starting any
 * of them twice. Pure.
 */
import { CLOCK_TOLERANCE_MS } from '../common/service-database.js';
import type { Timetable } from './timetable.js';

/** The first and the last planned time of runs that have followed each other without a gap. */
export type Period = readonly [first: number, last: number];

/** Each outage, pause or step of the clock begins a period. The least recently extended ones are forgotten. */
const MAX_PERIODS = 20;

/** The timetable without the times that have started. */
export function withoutPeriods(timetable: Timetable, periods: readonly Period[]): Timetable {
  const next = (after: number): number => {
    const time = timetable.next(after);
    const end = endOfPeriodAt(periods, time);
    return end === undefined ? time : next(end);
  };
  return { expression: timetable.expression, next };
}

/** Records that the planned time `time` has started. */
export function withStart(
  periods: readonly Period[],
  timetable: Timetable,
  time: number,
): readonly Period[] {
  const continued = periods.find(
    ([, last]) =>
      time > last && (time - last <= CLOCK_TOLERANCE_MS || time <= timetable.next(last)),
  );
  const others = periods.filter((period) => period !== continued);
  return [...others, [continued?.[0] ?? time, time] as const].slice(-MAX_PERIODS);
}

/**
 * If the mark is far in the future, returns the mark from which the job continues: the end of the last period that has
 * begun by now. Times that were due while the clock was wrong then count as late, as after an outage.
 */
export function rewoundMark(
  periods: readonly Period[],
  lastClaimedTime: number,
  now: number,
): number | undefined {
  const ends = periods.filter(([first]) => first <= now).map(([, last]) => last);
  const rewound = ends.length === 0 ? now : Math.max(...ends);
  return lastClaimedTime > Math.max(now, rewound) + CLOCK_TOLERANCE_MS ? rewound : undefined;
}

/** The last time of the period that contains `time`. */
export function endOfPeriodAt(periods: readonly Period[], time: number): number | undefined {
  return periods.find(([first, last]) => first <= time && time <= last)?.[1];
}

/** Forgets the starts after `time`. */
export function periodsUntil(periods: readonly Period[], time: number): readonly Period[] {
  return periods
    .filter(([first]) => first <= time)
    .map(([first, last]) => [first, Math.min(last, time)]);
}
