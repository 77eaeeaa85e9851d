/** Times: RFC 3339 with up to nine fractional digits on the wire, `Date` inside (protocol.md, "Data types"). */
import { InvalidValueError } from '../errors/invalid-value-error.js';

/** Go's zero time in milliseconds since 1970: 1 January of the year 1, UTC. */
const ZERO_TIME_MS = -62_135_596_800_000;
/** A time before this code was released. */
const EARLIEST_PLAUSIBLE_MS = Date.UTC(2026, 0, 1);

const RFC_3339 =
  /^(\d{4}-\d{2}-\d{2})[Tt](\d{2}:\d{2}:\d{2})(?:\.(\d{1,18}))?([Zz]|[+-]\d{2}:\d{2})$/;

/** A new `Date` with Go's zero time, which means "never" or "not yet". */
export function zeroTime(): Date {
  return new Date(ZERO_TIME_MS);
}

/** Whether `time` is Go's zero time: 'never' or 'not yet'. */
export function isZeroTime(time: Date): boolean {
  return time.getTime() === ZERO_TIME_MS;
}

/** Whether a clock can be right. A machine that has lost its time starts in a year such as 1970 or 2000. */
export function isPlausibleTime(time: number): boolean {
  return time >= EARLIEST_PLAUSIBLE_MS;
}

/**
 * Parses an RFC 3339 time, truncated to milliseconds.
 *
 * @throws InvalidValueError if the text is invalid, the day does not exist, or the offset moves the time outside the
 * years 0 to 9999, which are all that the wire format can represent
 */
export function parseTime(text: string): Date {
  const invalid = () =>
    new InvalidValueError(
      `Invalid time "${text}": write RFC 3339, such as 2024-10-22T11:22:33.123456789Z.`,
    );
  const match = RFC_3339.exec(text);
  if (match === null) throw invalid();
  const [, day = '', clock = '', fraction = '', zone = ''] = match;
  const local = `${day}T${clock}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const utc = new Date(`${local}Z`);
  // `Date` rolls 30 February over to March and 24:00 to the next day; the wire format has no such times.
  if (Number.isNaN(utc.getTime()) || utc.toISOString().slice(0, 19) !== `${day}T${clock}`) {
    throw invalid();
  }
  const time = new Date(`${local}${zone.toUpperCase()}`);
  // The year is NaN if the zone does not exist.
  const year = time.getUTCFullYear();
  if (!(year >= 0 && year <= 9_999)) throw invalid();
  return time;
}

/** The RFC 3339 text that Go would write: UTC, no trailing zeros in the fraction. */
export function formatTime(time: Date): string {
  return time.toISOString().replace(/\.?0*Z$/, 'Z');
}
