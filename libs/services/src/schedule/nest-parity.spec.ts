import { createRequire } from 'node:module';
import { CronExpression } from '@nestjs/schedule';
import * as fc from 'fast-check';
import { afterEach, expect, it, vi } from 'vitest';
import { cronTimetable } from './timetable.js';

// Nest's copy, so that the tests notice if it starts to differ from ours.
const { CronTime } = createRequire(createRequire(import.meta.url).resolve('@nestjs/schedule'))(
  'cron',
);

afterEach(() => void vi.useRealTimers());

function nextInNest(cronTime, time) {
  vi.setSystemTime(time);
  try {
    return cronTime.sendAt().toMillis();
  } catch (error) {
    if (error.message.includes('No execution date')) return Infinity;
    throw error;
  }
}

/** Follows Nest's timer, which computes each time at the previous one. */
function firstDifference(options, from, count) {
  const cronTime = new CronTime(options.cronTime, options.timeZone, options.utcOffset);
  const { next } = cronTimetable(options);
  for (let [time, left] = [from, count]; left > 0 && time < Infinity; left -= 1) {
    const expected = nextInNest(cronTime, time);
    time = next(time);
    if (time !== expected) return { ...options, ours: new Date(time), nest: new Date(expected) };
  }
  return undefined;
}

function field(min, max, names = []) {
  const spell = (value, isNamed) => (isNamed && names[value - min]) || value;
  const value = fc.integer({ min, max });
  const range = fc.oneof(
    fc.constantFrom(
      '*',
      `${min}-${max}`,
      `${min}-${max - 1}`,
      `${min}-${max - 2}`,
      `${min + 1}-${max}`,
    ),
    fc.tuple(value, fc.boolean()).map((args) => spell(...args)),
    fc
      .tuple(value, value, fc.boolean())
      .map(
        ([a, b, isNamed]) => `${spell(Math.min(a, b), isNamed)}-${spell(Math.max(a, b), isNamed)}`,
      ),
  );
  const step = fc.constantFrom('', '', '', '', '/1', '/2', '/7', '/48', '/90');
  const part = fc.tuple(range, step).map((parts) => parts.join(''));
  return fc.oneof(
    fc.constant('*'),
    part,
    fc.array(part, { minLength: 2, maxLength: 3 }).map(String),
  );
}

it("plans Nest's times for generated expressions and zones", async () => {
  const fields = fc.tuple(
    fc.oneof(fc.constant(''), field(0, 59)),
    field(0, 59),
    field(0, 23),
    field(1, 31),
    field(1, 12, 'jan FEB mar apr May jun jul aug sep oct nov dec'.split(' ')),
    field(0, 7, 'sun MON tue Wed thu fri sat'.split(' ')),
  );
  const zones = fc.constantFrom(
    ...['UTC', 'gmt', '', 'UTC+2', 'utc-3:30', 'Asia/Kathmandu'].map((timeZone) => ({ timeZone })),
    ...[0, 2, -30, 345, '120', 1_500].map((utcOffset) => ({ utcOffset, timeZone: null })),
  );
  const starts = fc.integer({ min: Date.UTC(2026, 0), max: Date.UTC(2033, 0) });
  await fc.assert(
    fc.property(fields, zones, fc.noBias(starts), (parts, zone, from) => {
      expect(firstDifference({ cronTime: parts.join(' '), ...zone }, from, 3)).toBeUndefined();
    }),
    { seed: 1, numRuns: 400 },
  );
});

it("plans Nest's times for its presets and for spellings that parsers disagree on", () => {
  const presets = '@yearly @monthly @weekly @daily @hourly @minutely @secondly @weekdays @WEEKENDS';
  const others = ['0 0 9 */1 * 3', '0 6 10 * sun-sat', '0 0 * * 1/2', '0 0 30 2 *', ' 0  1 * * * '];
  for (const cronTime of [...Object.values(CronExpression), ...presets.split(' '), ...others])
    expect(
      firstDifference({ cronTime, timeZone: 'UTC' }, Date.parse('2027-02-26T22:58:30Z'), 2),
    ).toBeUndefined();
});

it.each(['local', 'system'])("plans Nest's times in the zone %s", (timeZone) => {
  expect(
    firstDifference({ cronTime: '0 12 * * *', timeZone }, Date.UTC(2027, 0), 2),
  ).toBeUndefined();
});

it.each([
  ['Europe/Berlin', '2026-03-28T23:30Z', 2],
  ['Europe/Berlin', '2026-10-24T23:30Z', 2],
  ['America/New_York', '2026-03-08T05:30Z', 2],
  ['America/New_York', '2026-11-01T04:30Z', 1],
  ['Australia/Sydney', '2026-04-04T14:30Z', 2],
])(
  "plans Nest's times across the daylight saving change in %s after %s",
  (timeZone, from, hour) => {
    for (const minutes of ['0', '30', '*/20'])
      for (const hours of ['*', '0-5', hour, `${hour},14`, `${hour}/2`])
        expect(
          firstDifference({ cronTime: `${minutes} ${hours} * * *`, timeZone }, Date.parse(from), 8),
        ).toBeUndefined();
  },
);
