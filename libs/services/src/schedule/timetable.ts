/** The planned times of a job, in milliseconds since 1970. They are the same on every member. Pure. */
import { Cron } from 'croner';
import { integer, parse } from '../common/validation.js';
import { normalizeExpression, parseTimeZone } from './compat/nest-cron.js';
import type { NestCron } from '../common/compat/nest-schedule.js';
import { inZone, type NextTime } from './zoned-times.js';

export interface Timetable {
  /** Describes the times for the operator. It also shows when a release has changed them. */
  readonly expression: string;
  /** The first planned time that is later than `time`, or `Infinity` if there is none. */
  next(time: number): number;
}

/** Nest accepts offsets of up to 99:59 hours. */
const utcOffsetSchema = integer(-5_999, 5_999);
const HALF_YEAR_MS = 182 * 86_400_000;

/** The times are the multiples of the interval, so all members agree on them. */
export function intervalTimetable(interval: number): Timetable {
  // Like `setInterval()`, this accepts text and drops a fraction.
  const intervalMs = parse(integer(1, Number.MAX_SAFE_INTEGER), Math.trunc(interval), 'interval');
  return {
    expression: `every ${intervalMs} ms`,
    next: (time) => (Math.floor(time / intervalMs) + 1) * intervalMs,
  };
}

/** The default zone is UTC, because members may have different local zones. @throws if an argument is invalid */
export function cronTimetable({ cronTime, timeZone, utcOffset }: NestCron): Timetable {
  if (typeof cronTime !== 'string') return onceTimetable(new Date(cronTime.valueOf()));
  const minutes = parse(utcOffsetSchema, Number(utcOffset ?? 0), 'utcOffset');
  const shiftMs = minutes * 60_000;
  const nextTime = parseTimes(cronTime, timeZone || 'UTC');
  const zone = timeZone || (minutes ? `UTC${minutes > 0 ? '+' : ''}${minutes} min` : 'UTC');
  return {
    expression: `${cronTime} (${zone})`,
    next(time) {
      const next = nextTime(time + shiftMs) - shiftMs;
      if (next > time) return next;
      throw new RangeError(
        `The schedule "${cronTime}" does not advance after ${new Date(time).toISOString()}`,
      );
    },
  };
}

/** Whether Nest, whose default is the local zone, would plan other times in this season or the opposite one. */
export function dependsOnDefaultZone(cron: NestCron, now: number): boolean {
  if ((cron.timeZone ?? cron.utcOffset ?? undefined) !== undefined) return false;
  if (typeof cron.cronTime !== 'string' || !normalizeExpression(cron.cronTime)) return false;
  const seasons = [now, now + HALF_YEAR_MS];
  if (seasons.every((time) => new Date(time).getTimezoneOffset() === 0)) return false;
  const [utc, local] = [cronTimetable(cron), cronTimetable({ ...cron, timeZone: 'local' })];
  // Compare a whole week, because an expression for office hours or weekdays differs only at some times.
  const week = Array.from({ length: 7 * 24 }, (_, hour) => now + hour * 3_600_000);
  return [...seasons, ...week].some((time) => utc.next(time) !== local.next(time));
}

/** Nest's parser decides what an expression means. croner adds its own syntax, such as `L`, and searches the calendar. */
function parseTimes(expression: string, timeZone: string): NextTime {
  const offsetAt = parseTimeZone(timeZone);
  const pattern = normalizeExpression(expression) ?? expression;
  const calendar = new Cron(pattern, { utcOffset: 0, sloppyRanges: true });
  // An ISO date can have its own offset, so it is not a wall-clock time.
  if (calendar.getOnce() !== null) return timesOf(new Cron(pattern, { timezone: timeZone }));
  return inZone(timesOf(calendar), offsetAt);
}

function timesOf(cron: Cron): NextTime {
  return (time) => cron.nextRun(new Date(time))?.getTime() ?? Infinity;
}

function onceTimetable(date: Date): Timetable {
  return {
    expression: `once at ${date.toISOString()}`,
    next: (time) => (time < date.getTime() ? date.getTime() : Infinity),
  };
}
