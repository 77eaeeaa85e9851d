import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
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

function start(member: string, faults: Partial<BackupStorage> = {}, settings = {}): BackupSchedule {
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
  const schedule = new BackupSchedule(
    {
      kind: 's3',
      location: 'shared',
      open: async () => ({ storage, mark: MARK }),
      isResponsible: async () => leaders.includes(member),
    },
    {
      settings: { intervalMs: DAY, keep: 1, recipients: [], ...settings },
      isOpen: () => true,
      take: async () => Readable.from([]),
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
    expect(failing.status).toMatchObject({ failure: 'denied', failures: 3 });
    leaders = ['c2'];
    await vi.advanceTimersByTimeAsync(3 * MINUTE);
    expect(failing.status.failure).toBeUndefined();
    expect(events).toEqual(['backup-failed', 'backup-recovered']);
  });

  it('keeps reporting that old backups cannot be deleted, without taking more', async () => {
    const schedule = start('c1', { remove: denied });
    await vi.advanceTimersByTimeAsync(DAY / 2);
    expect([...files.values()]).toEqual(['old', 'c1']);
    expect(schedule.status.failure).toBe('denied');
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
