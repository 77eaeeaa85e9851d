import { describe, expect, it } from 'vitest';
import { dueIn, scheduledName, expiredBackups } from './decide-schedule.js';

const at = (text: string): number => Date.parse(text);
const HOUR = 3_600_000;
const mark = '0123abcd';
const settings = { intervalMs: HOUR, keep: 2, mark };
const name = (text: string, by = mark): string => scheduledName(new Date(text), by);

describe('the backup schedule', () => {
  it.each<[string, string[], number]>([
    ['immediately if there is no backup', [], 0],
    ['immediately if there are only unrelated files', ['backup.mcb', 'notes.txt'], 0],
    ['immediately if there are only manual backups', ['backup-2026-01-01T000000Z.mcb'], 0],
    [
      'immediately if all backups are from another cluster',
      [name('2026-01-01T00:00:00Z', 'ffffffff')],
      0,
    ],
    ['one interval after the newest backup', [name('2026-01-01T00:00:00Z')], HOUR / 2],
    ['immediately if the last backup is old', [name('2025-01-01T00:00:00Z')], 0],
    ['immediately if all backups are dated in the future', [name('2026-02-01T00:00:00Z')], 0],
    [
      'one interval after the newest backup that is not dated in the future',
      [name('2026-02-01T00:00:00Z'), name('2026-01-01T00:00:00Z')],
      HOUR / 2,
    ],
  ])('is due %s', (_when, names, expected) => {
    expect(dueIn(names, at('2026-01-01T00:30:00Z'), settings)).toBe(expected);
  });

  it('keeps its newest backups and all other files', () => {
    const [first, second, third] = ['01', '02', '03'].map((day) =>
      name(`2026-01-${day}T10:11:12Z`),
    );
    const others = [
      'backup-old.mcb',
      // The default file name of `microctl backup`.
      'backup-2025-12-31T101112Z.mcb',
      name('2025-12-31T10:11:12Z', 'ffffffff'),
      'x',
    ];
    const names = [third, ...others, first, second].map(String);
    expect(first).toBe('backup-2026-01-01T101112Z-0123abcd.mcb');
    expect(expiredBackups(names, at('2026-01-03T10:11:12Z'), settings)).toEqual([first]);
    expect(expiredBackups(names, at('2026-01-04T00:00:00Z'), { ...settings, keep: 5 })).toEqual([]);
  });

  describe('with hourly and daily backups', () => {
    const tiers = { ...settings, keep: 4, keepHourly: 48, keepDaily: 30 };
    const start = at('2026-01-01T00:05:00Z');

    /** Takes a backup at each time, and deletes the expired ones after each. */
    function after(times: readonly number[], schedule = tiers): string[] {
      return times.reduce<string[]>((kept, time) => {
        const names = [...kept, scheduledName(new Date(time), mark)];
        const expired = expiredBackups(names, time, schedule);
        return names.filter((each) => !expired.includes(each));
      }, []);
    }
    const every = (ms: number, count: number) =>
      Array.from({ length: count }, (_, step) => start + step * ms);

    it('keeps the newest of each hour and day, in addition to the count', () => {
      const times = every(HOUR / 2, 2 * 24 * 33);
      const expected = times.filter((_, step) => {
        const age = times.length - 1 - step;
        return age < 4 || (age % 2 === 0 && age < 2 * 48) || (age % 48 === 0 && age < 48 * 30);
      });
      expect(after(times)).toEqual(expected.map((time) => scheduledName(new Date(time), mark)));
    });

    it('deletes no more than usual after an outage or a forward clock change', () => {
      const times = every(24 * HOUR, 30);
      const daily = { ...tiers, keepHourly: 0 };
      expect(after([...times, at('2030-01-01T00:00:00Z')], daily).slice(0, -1)).toEqual(
        after(times, daily).slice(1),
      );
    });

    it('does not let backups dated in the future displace current ones', () => {
      const future = every(HOUR, 3).map((time) => time + 1_000 * HOUR);
      const hourly = { ...tiers, keep: 1, keepHourly: 3, keepDaily: 0 };
      expect(after([...future, ...every(HOUR, 3)], hourly)).toEqual(after(every(HOUR, 3), hourly));
    });
  });

  it('deletes backups dated in the future before a new one', () => {
    const latest = name('2026-01-01T00:30:00Z');
    const [older, newer] = ['2026-02-01T00:00:00Z', '2026-02-02T00:00:00Z'].map((time) =>
      name(time),
    );
    expect(
      expiredBackups([latest, older, newer].map(String), at('2026-01-01T00:30:00.500Z'), settings),
    ).toEqual([older]);
  });
});
