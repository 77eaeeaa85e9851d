import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { BackupSchedule, TAKEOVER_MS } from './backup-schedule.js';
import { scheduledName } from './decide-schedule.js';
import type { BackupStorage } from './storage/backup-storage.js';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const MARK = '0123456789abcdef';

/** The names in a storage that all members share, with the member that wrote each. */
let files: Map<string, string>;
let leaders: string[];
let events: string[];
let stop: AbortController;

function start(
  member: string,
  faults: Partial<BackupStorage> = {},
  settings = {},
  kind = 's3',
): BackupSchedule {
  const storage: BackupStorage = {
    location: 'shared',
    list: async () => [...files.keys()].map((name) => ({ name, size: 1 })),
    read: () => Readable.from([]),
    write: async (name) => {
      await new Promise((resolve) => setTimeout(resolve, 10_000));
      files.set(name, member);
    },
    remove: async (name) => void files.delete(name),
    removeAbandoned: async () => undefined,
    ...faults,
  };
  const lastKnown = { intervalMs: DAY, keep: 1, recipients: [], ...settings };
  const schedule = new BackupSchedule(
    () => ({
      kind,
      location: 'shared',
      open: async () => ({ storage, mark: MARK }),
      isResponsible: async () => leaders.includes(member),
      take: (write) => write(Readable.from([])),
    }),
    {
      settings: { lastKnown, effective: async () => lastKnown },
      isOpen: () => true,
      clock: new ClusterClock(),
      publish: ({ name }) => void events.push(name),
      logger: { log: ignore, warn: ignore, error: ignore },
    },
  );
  void schedule.run(stop.signal);
  return schedule;
}

const ignore = (): void => undefined;
const denied = (): Promise<never> => Promise.reject(new Error('denied'));

beforeEach(() => {
  vi.useFakeTimers({ now: Date.UTC(2026, 0, 1) });
  files = new Map([[scheduledName(new Date(0), MARK), 'old']]);
  leaders = ['c1'];
  events = [];
  stop = new AbortController();
});
afterEach(() => {
  stop.abort();
  vi.useRealTimers();
});

describe('a schedule that the members share', () => {
  it('keeps its interval across a leader change', async () => {
    const [, follower] = [start('c1'), start('c2')];
    await vi.advanceTimersByTimeAsync(2 * MINUTE);
    expect(follower.status.newest).toEqual(new Date(Date.UTC(2026, 0, 1)));
    leaders = ['c2'];
    await vi.advanceTimersByTimeAsync(DAY - 3 * MINUTE);
    expect([...files.values()]).toEqual(['c1']);
    await vi.advanceTimersByTimeAsync(2 * MINUTE);
    expect([...files.values()]).toEqual(['c2']);
  });

  it('keeps hourly and daily backups', async () => {
    start('c1', {}, { intervalMs: 20 * MINUTE, keepHourly: 2, keepDaily: 3 });
    await vi.advanceTimersByTimeAsync(3 * DAY + 210 * MINUTE);
    expect([...files.keys()].map((name) => /-(\d\dT\d\d)/.exec(name)?.[1])).toEqual([
      '02T23',
      '03T23',
      '04T02',
      '04T03',
    ]);
  });

  it('is taken over if the leader does not take the backup', async () => {
    start('c2');
    await vi.advanceTimersByTimeAsync(TAKEOVER_MS - MINUTE);
    expect([...files.values()]).toEqual(['old']);
    await vi.advanceTimersByTimeAsync(TAKEOVER_MS + 3 * MINUTE);
    expect([...files.values()]).toEqual(['c2']);
  });

  it.each([0, 2_000])(
    'loses neither backup if a second member begins one %d ms later',
    async (ms) => {
      leaders = ['c1', 'c2'];
      start('c1');
      await vi.advanceTimersByTimeAsync(ms);
      start('c2');
      await vi.advanceTimersByTimeAsync(MINUTE);
      expect([...files.values()]).toEqual(['c1', 'c2']);
    },
  );

  it('deletes nothing while uploads fail, and publishes the failure and the recovery once', async () => {
    const failing = start('c1', { write: denied });
    start('c2');
    await vi.advanceTimersByTimeAsync(2.5 * MINUTE);
    expect([...files.values()]).toEqual(['old']);
    expect(failing.status).toMatchObject({ failure: 'denied', failures: 2 });
    leaders = ['c2'];
    await vi.advanceTimersByTimeAsync(3 * MINUTE);
    expect(failing.status.failure).toBeUndefined();
    expect(events).toEqual(['backup-failed', 'backup-recovered']);
  });

  it('keeps reporting that old backups cannot be deleted, without taking more', async () => {
    const schedule = start('c1', { remove: denied });
    await vi.advanceTimersByTimeAsync(DAY / 2);
    expect([...files.values()]).toEqual(['old', 'c1']);
    expect(schedule.status.failure).toContain('an expired one cannot be deleted: denied');
  });

  it('deletes the other expired backups if one is on hold', async () => {
    const [held] = files.keys();
    start('c1', { remove: async (name) => (name === held ? denied() : void files.delete(name)) });
    await vi.advanceTimersByTimeAsync(3.5 * DAY);
    expect([...files.values()]).toEqual(['old', 'c1']);
  });

  it('stores a backup although the cleanup of abandoned uploads fails', async () => {
    const schedule = start('c1', { removeAbandoned: denied });
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect([...files.values()]).toEqual(['c1']);
    expect(schedule.status.failure).toBeUndefined();
  });

  it('repeats a failing upload with a growing delay, and at once after a change', async () => {
    const write = vi.fn<() => Promise<never>>(denied);
    const schedule = start('c1', { write });
    await vi.advanceTimersByTimeAsync(25 * MINUTE);
    expect(write).toHaveBeenCalledTimes(5);
    await vi.advanceTimersByTimeAsync(DAY);
    expect(write).toHaveBeenCalledTimes(12);
    schedule.restart();
    await vi.advanceTimersByTimeAsync(1);
    expect(write).toHaveBeenCalledTimes(13);
  });

  it('follows the time of day across a change to summer time', async () => {
    vi.setSystemTime('2026-03-27T12:00Z');
    start('c1', {}, { keep: 9, daily: { time: '02:30', timeZone: 'Europe/Berlin' } });
    await vi.advanceTimersByTimeAsync(3 * DAY);
    const times = [...files.keys()].slice(1).map((name) => /-(\d\dT\d{4})/.exec(name)?.[1]);
    expect(times).toEqual(['27T1200', '28T0130', '29T0130', '30T0030']);
  });

  it('keeps any other backup for a week, and until the scheduled ones have replaced it', async () => {
    const schedule = start('c1', {}, { keep: 2 });
    void schedule.take('restore', stop.signal);
    const hasIt = () => [...files.keys()].some((name) => name.endsWith('-before-restore.mcb'));
    await vi.advanceTimersByTimeAsync(6.5 * DAY);
    expect([hasIt(), files.size]).toEqual([true, 3]);
    await vi.advanceTimersByTimeAsync(DAY);
    expect([hasIt(), files.size]).toEqual([false, 2]);
  });
});

it.each([
  ['list', 15],
  ['write', 720],
])('reports a %s that hangs after %d minutes, and retries', async (step, minutes) => {
  const hang = vi.fn<() => Promise<never>>(() => new Promise(ignore));
  const schedule = start('c1', { [step]: hang });
  await vi.advanceTimersByTimeAsync((minutes + 2) * MINUTE);
  expect(schedule.status.failure).toContain(`did not finish within ${minutes} minutes`);
  expect(hang).toHaveBeenCalledTimes(2);
});

it('takes no automatic backup on a former voter, and deletes its backups as they age', async () => {
  start('c1', {}, { keep: 7 }, 'automatic');
  await vi.advanceTimersByTimeAsync(2.5 * DAY);
  leaders = [];
  await vi.advanceTimersByTimeAsync(5 * DAY);
  expect([...files.values()]).toEqual(['c1', 'c1']);
  await vi.advanceTimersByTimeAsync(2 * DAY);
  expect(files.size).toBe(0);
});

it('deletes no automatic backup because the clock has briefly jumped ahead', async () => {
  files = new Map([[scheduledName(new Date(Date.now() - 2 * DAY), MARK), 'recent']]);
  leaders = [];
  start('c1', {}, {}, 'automatic');
  await vi.advanceTimersByTimeAsync(MINUTE);
  vi.setSystemTime(Date.now() + 365 * DAY);
  await vi.advanceTimersByTimeAsync(120 * MINUTE);
  expect(files.size).toBe(1);
});

it('keeps its schedule although an operator takes a backup every day', async () => {
  const schedule = start('c1', {}, { keep: 9 });
  for (let day = 0; day < 3; day += 1) {
    await vi.advanceTimersByTimeAsync(0.9 * DAY);
    void schedule.take('manual', stop.signal);
  }
  expect(
    [...files.keys()].filter((name) => /^backup-2026.*-[\da-f]{6}\.mcb/.test(name)),
  ).toHaveLength(3);
});
