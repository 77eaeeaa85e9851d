/** The planned times of a job, in milliseconds since 1970. They are the same on every member. Pure. */
import { Cron } from 'croner';
import { integer, parse } from '../common/validation.js';
import type { NestCron } from './compat/nest-schedule.js';

export interface Timetable {
  /** Describes the times for the operator. It also shows when a release has changed them. */
  readonly expression: string;
  /** The first planned time that is later than `time`, or `Infinity` if there is none. */
  next(time: number): number;
}

/** The presets of Nest's cron parser that ours lacks. */
const PRESETS: Readonly<Record<string, string>> = {
  '@secondly': '* * * * * *',
  '@minutely': '0 * * * * *',
  '@weekdays': '0 0 0 * * 1-5',
  '@weekends': '0 0 0 * * 0,6',
};

/** The times are the multiples of the interval, so all members agree on them. */
export function intervalTimetable(intervalMs: number): Timetable {
  parse(integer(1, Number.MAX_SAFE_INTEGER), intervalMs, 'interval');
  return {
    expression: `every ${intervalMs} ms`,
    next: (time) => (Math.floor(time / intervalMs) + 1) * intervalMs,
  };
}

/** The default zone is UTC, because members may have different local zones. @throws if an argument is invalid */
export function cronTimetable({ cronTime, timeZone, utcOffset }: NestCron): Timetable {
  if (typeof cronTime !== 'string') return onceTimetable(new Date(cronTime.valueOf()));
  if (timeZone !== undefined) new Intl.DateTimeFormat('en', { timeZone }).format();
  // A fixed offset is applied here, because the parser takes an offset of 0 for the local zone.
  const shiftMs = parse(integer(-1_440, 1_440), utcOffset ?? 0, 'utcOffset') * 60_000;
  const cron = new Cron(PRESETS[cronTime.toLowerCase()] ?? cronTime, {
    timezone: timeZone ?? 'UTC',
    sloppyRanges: true,
  });
  const zone = timeZone ?? (utcOffset ? `UTC${utcOffset > 0 ? '+' : ''}${utcOffset} min` : 'UTC');
  return {
    expression: `${cronTime} (${zone})`,
    next(time) {
      const next = (cron.nextRun(new Date(time + shiftMs))?.getTime() ?? Infinity) - shiftMs;
      if (next > time) return next;
      throw new RangeError(
        `The schedule "${cronTime}" does not advance after ${new Date(time).toISOString()}`,
      );
    },
  };
}

function onceTimetable(date: Date): Timetable {
  return {
    expression: `once at ${date.toISOString()}`,
    next: (time) => (time < date.getTime() ? date.getTime() : Infinity),
  };
}
