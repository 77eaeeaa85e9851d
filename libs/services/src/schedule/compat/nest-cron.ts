/**
 * Parses expressions and zones with `cron`, the parser of `@nestjs/schedule`. The parsed fields are private. The public
 * `toJSON()` cannot replace them, because it prints `*` for a field that lacks only its last value, such as `sun-fri`.
 */
import { CronTime } from 'cron';
import type { OffsetAt } from '../zoned-times.js';

const FIELD_SIZES = { second: 60, minute: 60, hour: 24, dayOfMonth: 31, month: 12, dayOfWeek: 7 };
/** `sendAt()` returns a date in the parsed zone, but only if the date is in the future. */
const FAR_FUTURE = '9999-01-01';

/**
 * Rewrites an expression as six lists of numbers, which leave another parser nothing to interpret. A field with all
 * values becomes `*`, because that decides how Nest combines the two day fields.
 *
 * @returns `undefined` if Nest rejects the expression
 */
export function normalizeExpression(expression: string): string | undefined {
  if (!CronTime.validateCronExpression(expression).valid) return undefined;
  const parsed = new CronTime(expression);
  return Object.entries(FIELD_SIZES)
    .map(([field, size]) => {
      const values = Object.keys(Reflect.get(parsed, field) ?? {});
      if (values.length === 0)
        throw new Error(`the package "cron" lacks CronTime.${field}. Install its version 4.4.0`);
      return values.length === size ? '*' : values.join(',');
    })
    .join(' ');
}

/** @throws if Nest rejects the zone */
export function parseTimeZone(timeZone: string): OffsetAt {
  try {
    const { zone } = new CronTime(new Date(FAR_FUTURE), timeZone).sendAt();
    return (time) => zone.offset(time) * 60_000;
  } catch (cause) {
    throw new Error(`Invalid time zone "${timeZone}". Use a name such as Europe/Berlin or UTC+2`, {
      cause,
    });
  }
}
