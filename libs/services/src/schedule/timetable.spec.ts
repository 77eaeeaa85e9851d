import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideTick, describeMissed } from './decide-tick.js';
import { cronTimetable, intervalTimetable } from './timetable.js';

function times(options, from, count) {
  const timetable = cronTimetable(options);
  let time = Date.parse(from);
  return Array.from({ length: count }, () =>
    new Date((time = timetable.next(time))).toISOString().slice(5, 16),
  );
}

const berlin = (cronTime) => ({ cronTime, timeZone: 'Europe/Berlin' });

describe('planned times', () => {
  it('are in UTC unless a zone or an offset is given', () => {
    expect(times({ cronTime: '0 3 * * *' }, '2026-07-01T00:00Z', 1)).toEqual(['07-01T03:00']);
    expect(times(berlin('0 3 * * *'), '2026-07-01T00:00Z', 1)).toEqual(['07-01T01:00']);
    expect(times({ cronTime: '0 3 * * *', utcOffset: -210 }, '2026-07-01T00:00Z', 1)).toEqual([
      '07-01T06:30',
    ]);
  });

  it('move a time that daylight saving skips to the end of the gap', () => {
    expect(times(berlin('30 2 * * *'), '2026-03-28T00:00Z', 3)).toEqual([
      '03-28T01:30',
      '03-29T01:00',
      '03-30T00:30',
    ]);
  });

  it('include a fixed time once in the repeated hour, and continue through it with a wildcard', () => {
    expect(times(berlin('30 2 * * *'), '2026-10-24T12:00Z', 2)).toEqual([
      '10-25T00:30',
      '10-26T01:30',
    ]);
    expect(times(berlin('30 2 * * *'), '2026-10-25T01:10Z', 1)).toEqual(['10-26T01:30']);
    expect(times(berlin('*/30 * * * *'), '2026-10-25T00:00Z', 4)).toEqual([
      '10-25T00:30',
      '10-25T01:00',
      '10-25T01:30',
      '10-25T02:00',
    ]);
  });

  it('do not depend on the moment from which they are computed', async () => {
    const transitions = fc.constantFrom(
      ['Europe/Berlin', '2026-03-29T01:00Z'],
      ['Europe/Berlin', '2026-10-25T01:00Z'],
      ['America/Santiago', '2026-09-06T04:00Z'],
      ['America/Santiago', '2026-04-05T03:00Z'],
      ['Australia/Lord_Howe', '2026-04-04T15:00Z'],
      ['Australia/Lord_Howe', '2026-10-03T15:30Z'],
    );
    const expressions = fc.constantFrom(
      '30 2 * * *',
      '0 0 * * *',
      '45 1 * * *',
      '30 23 * * *',
      '*/20 * * * *',
      '0 */2 * * *',
      '*/15 2 * * *',
      '0 2,14 * * *',
      '0,30 0-3 * * *',
    );
    const offset = fc.integer({ min: -7_200_000, max: 7_200_000 });
    await fc.assert(
      fc.property(
        transitions,
        expressions,
        offset,
        fc.nat(999),
        ([timeZone, at], cronTime, offsetMs, part) => {
          const { next } = cronTimetable({ cronTime, timeZone });
          const from = Date.parse(at) + offsetMs;
          const planned = next(from);
          expect(next(from + Math.floor(((planned - from) * part) / 1_000))).toBe(planned);
          expect(next(planned - 1)).toBe(planned);
          expect(next(planned)).toBeGreaterThan(planned);
        },
      ),
      { numRuns: 400 },
    );
  });

  it.each([
    [{ cronTime: '0 0 L * *' }, '07-31T00:00'],
    [{ cronTime: '0 0 4W * ?' }, '07-03T00:00'],
    [{ cronTime: '0 0 * * fri#2' }, '07-10T00:00'],
    [{ cronTime: '0 0 * * sat-sun' }, '07-04T00:00'],
    [{ cronTime: '0 0 0 2 8 * 2026' }, '08-02T00:00'],
    [berlin('@midnight'), '07-01T22:00'],
    [berlin('2026-08-01T12:00:00'), '08-01T10:00'],
    [berlin('2026-08-01T12:00:00Z'), '08-01T12:00'],
    [{ ...berlin('0 12 * * *'), utcOffset: 60 }, '07-01T09:00'],
  ])('exist for %j, which Nest rejects and version 0.1 accepts', (options, expected) => {
    expect(times(options, '2026-07-01T00:00Z', 1)).toEqual([expected]);
  });

  it('follow setInterval() for text and fractions', () => {
    expect(['500', 1_000 / 3].map((ms) => intervalTimetable(ms).next(0))).toEqual([500, 333]);
  });

  it('are multiples of an interval, and a date is planned once', () => {
    expect([0, 999, 1_000].map(intervalTimetable(1_000).next)).toEqual([1_000, 1_000, 2_000]);
    expect([4, 5].map(cronTimetable({ cronTime: new Date(5) }).next)).toEqual([5, Infinity]);
  });
});

describe('decideTick', () => {
  const facts = {
    timetable: intervalTimetable(1_000),
    lastClaimedTime: 10_000,
    catchUpFrom: 0,
    maxLateMs: 300_000,
  };

  it('waits for the time after the mark, even if the clock was set back', () => {
    expect(decideTick({ ...facts, now: 10_999 })).toEqual({ kind: 'wait', until: 11_000 });
    expect(decideTick({ ...facts, now: 2_000 })).toEqual({ kind: 'wait', until: 11_000 });
  });

  it('catches up on every time that passed during an election', () => {
    expect(decideTick({ ...facts, now: 14_500 })).toEqual({
      kind: 'claim',
      time: 11_000,
      shouldRun: true,
      missed: undefined,
    });
  });

  it('runs only the latest time after an outage, and reports the others as one entry', () => {
    const { time, missed } = decideTick({ ...facts, now: 14_500, catchUpFrom: 11_500 });
    expect([time, describeMissed(missed)]).toEqual([
      14_000,
      '3 planned times, until 1970-01-01T00:00:13.000Z',
    ]);
  });

  it('needs a bounded number of steps after ten years', () => {
    const { next } = cronTimetable({ cronTime: '* * * * * *' });
    let calls = 0;
    const now = 10 * 365 * 86_400_000 + 500;
    const decision = decideTick({
      ...facts,
      timetable: { ...facts.timetable, next: (time) => (calls++, next(time)) },
      now,
      catchUpFrom: now,
    });
    expect(decision).toMatchObject({
      time: now - 500,
      missed: { first: 11_000, last: now - 1_500, count: 1_000 },
    });
    expect(calls).toBeLessThan(1_300);
  });

  it('accounts for every planned time exactly once, and never runs one too late', async () => {
    const step = fc.record({
      jumpMs: fc.integer({ min: -5_000, max: 20_000 }),
      catchUpMs: fc.nat(5_000),
    });
    await fc.assert(
      fc.property(fc.integer({ min: 300, max: 7_000 }), fc.array(step), (intervalMs, steps) => {
        let [lastClaimedTime, now, accounted] = [0, 0, 0];
        for (const { jumpMs, catchUpMs } of steps) {
          now += jumpMs;
          const decision = decideTick({
            timetable: intervalTimetable(intervalMs),
            lastClaimedTime,
            now,
            catchUpFrom: now - catchUpMs,
            maxLateMs: 2_000,
          });
          if (decision.kind === 'wait') continue;
          expect(decision.time > lastClaimedTime && decision.time <= now).toBe(true);
          expect(decision.shouldRun).toBe(now - decision.time <= 2_000);
          accounted += Number(decision.shouldRun) + (decision.missed?.count ?? 0);
          lastClaimedTime = decision.time;
          expect(accounted).toBe(lastClaimedTime / intervalMs);
        }
      }),
    );
  });
});
