/** Decides which planned time of a job to claim next. Pure. */
import type { Timetable } from './timetable.js';

/** Counting stops here, so that a long outage takes bounded time. */
const MAX_COUNTED = 1_000;

export interface TickFacts {
  readonly timetable: Timetable;
  /** All planned times up to this one have been dealt with. */
  readonly lastClaimedTime: number;
  readonly now: number;
  /** If no due time is earlier than this, all of them are run. Otherwise only the latest one can be. */
  readonly catchUpFrom: number;
  readonly maxLateMs: number;
}

/** Consecutive planned times that were not run. */
export interface MissedTicks {
  readonly first: number;
  readonly last: number;
  /** At most 1,000. */
  readonly count: number;
}

export type TickDecision =
  | { readonly kind: 'wait'; readonly until: number }
  | {
      readonly kind: 'claim';
      /** The new mark. */
      readonly time: number;
      /** False if `time` is too late, and is the last of the missed times. */
      readonly shouldRun: boolean;
      readonly missed: MissedTicks | undefined;
    };

export function decideTick({
  timetable,
  lastClaimedTime,
  now,
  catchUpFrom,
  maxLateMs,
}: TickFacts): TickDecision {
  const first = timetable.next(lastClaimedTime);
  if (first > now) return { kind: 'wait', until: first };
  const canCatchUp = first >= Math.max(catchUpFrom, now - maxLateMs);
  const time = canCatchUp ? first : latestTime(timetable, first, now);
  const shouldRun = now - time <= maxLateMs;
  if (shouldRun && time === first) return { kind: 'claim', time, shouldRun, missed: undefined };
  const last = shouldRun ? latestTime(timetable, first, time - 1) : time;
  return {
    kind: 'claim',
    time,
    shouldRun,
    missed: { first, last, count: countTimes(timetable, first, last) },
  };
}

export function describeMissed({ last, count }: MissedTicks): string {
  if (count === 1) return '1 planned time';
  return `${count}${count === MAX_COUNTED ? ' or more' : ''} planned times, until ${new Date(last).toISOString()}`;
}

/** The last planned time up to `limit`, by bisection. @param first a planned time up to `limit` */
function latestTime(timetable: Timetable, first: number, limit: number): number {
  let [latest, upper] = [first, limit];
  while (timetable.next(latest) <= limit) {
    const middle = Math.floor((latest + upper) / 2);
    const candidate = timetable.next(middle);
    if (candidate <= limit) latest = candidate;
    else upper = middle;
  }
  return latest;
}

function countTimes(timetable: Timetable, first: number, last: number): number {
  let count = 1;
  for (let time = first; time < last && count < MAX_COUNTED; count += 1)
    time = timetable.next(time);
  return count;
}
