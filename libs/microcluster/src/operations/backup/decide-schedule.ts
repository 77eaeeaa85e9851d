/** Decides from a listing when the next scheduled backup is due, and which backups to delete. */
import { BACKUP_REASONS, type BackupReason } from '../../protocol/cluster-backups.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** How many backups are kept from before each kind of operation, such as a migration. */
const KEEP_OF_OPERATION = 7;
/** A backup that is not scheduled stays at least this long, however short the interval is. */
const MIN_AGE_MS = 7 * DAY_MS;
const SUFFIXES: Readonly<Record<BackupReason, string>> = {
  scheduled: '',
  manual: '-manual',
  migration: '-before-migration',
  restore: '-before-restore',
  update: '-before-update',
};
const NAME =
  /^backup-(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d)Z-([0-9a-f]{8}|[0-9a-f]{16})(?:-[0-9a-f]{6})?(-[a-z-]+)?\.mcb(\.age)?$/;

/**
 * The file name of a backup taken at `time`. The time is in UTC, so names sort chronologically.
 *
 * @param mark the schedule's ID in hexadecimal digits: 8 for a member, and 16 for a cluster
 * @param options.tag six hexadecimal digits that distinguish backups of the same second
 */
export function scheduledName(
  time: Date,
  mark: string,
  options: {
    readonly isEncrypted?: boolean;
    readonly tag?: string | undefined;
    readonly reason?: BackupReason;
  } = {},
): string {
  const text = time.toISOString().replace(/\.\d+Z$/, 'Z');
  const id = options.tag === undefined ? mark : `${mark}-${options.tag}`;
  return `backup-${text.replaceAll(':', '')}-${id}${SUFFIXES[options.reason ?? 'scheduled']}.mcb${options.isEncrypted === true ? '.age' : ''}`;
}

export interface ScheduledName {
  /** In milliseconds since the Unix epoch. */
  readonly time: number;
  readonly mark: string;
  readonly reason: BackupReason;
  readonly isEncrypted: boolean;
}

/** The parts of a name that {@link scheduledName} has returned, or `undefined` for any other name. */
export function parseScheduledName(name: string): ScheduledName | undefined {
  const [, hour, minute, second, mark, suffix = '', age] = NAME.exec(name) ?? [];
  const time = Date.parse(`${hour}:${minute}:${second}Z`);
  const reason = BACKUP_REASONS.find((it) => SUFFIXES[it] === suffix);
  if (mark === undefined || reason === undefined || Number.isNaN(time)) return undefined;
  return { time, mark, reason, isEncrypted: age !== undefined };
}

/** The time in a file name, or `undefined` if the file does not belong to the schedule `mark`. */
function timeOfName(name: string, mark: string): number | undefined {
  const parsed = parseScheduledName(name);
  return parsed?.mark === mark ? parsed.time : undefined;
}

/** How often to take a backup, and how many to keep. */
export interface ScheduleSettings {
  readonly intervalMs: number;
  /** Replaces the interval. `time` is `HH:MM`. */
  readonly daily?: { readonly time: string; readonly timeZone: string } | undefined;
  readonly keep: number;
  /** Default 0. */
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
}

/** `mark` distinguishes this schedule's files from those of operators and other clusters. */
export interface Schedule extends ScheduleSettings {
  readonly mark: string;
}

/**
 * The time of the schedule's newest backup, or `undefined` if it has none. Files dated in the future are ignored: they
 * predate a backward clock change, so their real age is unknown.
 */
export function newestTime(
  names: readonly string[],
  now: number,
  mark: string,
): number | undefined {
  const times = names
    .map((name) => timeOfName(name, mark) ?? Infinity)
    .filter((time) => time <= now);
  return times.length === 0 ? undefined : Math.max(...times);
}

/**
 * Milliseconds until the next backup is due: one interval after the last scheduled one, or at the next time of day
 * after it. Without one, the oldest other backup counts, because on a small disk a new one would displace it.
 */
export function dueIn(names: readonly string[], now: number, schedule: Schedule): number {
  const past = inOrder(names, now, schedule.mark).filter(({ time }) => time <= now);
  const newest = (past.findLast(({ reason }) => reason === 'scheduled') ?? past[0])?.time;
  if (newest === undefined) return 0;
  const { daily, intervalMs } = schedule;
  if (daily === undefined) return Math.max(0, newest + intervalMs - now);
  const { time: plainTime, timeZone } = daily;
  const day = Temporal.Instant.fromEpochMilliseconds(newest)
    .toZonedDateTimeISO(timeZone)
    .toPlainDate();
  const on = (days: number): number =>
    day.add({ days }).toZonedDateTime({ plainTime, timeZone }).epochMilliseconds;
  return Math.max(0, (on(0) > newest ? on(0) : on(1)) - now);
}

/**
 * The backups to delete after a scheduled one. It keeps the newest `keep`, and the newest one of each of the last
 * `keepHourly` hours and `keepDaily` days that have a backup, so an outage deletes nothing. Any other backup expires
 * once it is a week old and `keep` scheduled ones are newer. Files that do not belong to this schedule are never
 * included.
 */
export function expiredBackups(
  names: readonly string[],
  now: number,
  { keep, keepHourly = 0, keepDaily = 0, mark }: Schedule,
): readonly string[] {
  const all = inOrder(names, now, mark);
  const scheduled = all.filter(({ reason }) => reason === 'scheduled');
  const newestOfEach = (periodMs: number, count: number): Listed[] => {
    const newest = new Map<number, Listed>();
    for (const backup of scheduled.toReversed()) {
      const period = Math.floor(backup.time / periodMs);
      if (newest.size < count && !newest.has(period)) newest.set(period, backup);
    }
    return [...newest.values()];
  };
  const kept = new Set([...newestOfEach(HOUR_MS, keepHourly), ...newestOfEach(DAY_MS, keepDaily)]);
  const oldestRecent = scheduled.at(-keep);
  return all
    .slice(0, oldestRecent === undefined ? 0 : all.indexOf(oldestRecent))
    .filter((it) => (it.reason === 'scheduled' ? !kept.has(it) : now - it.time >= MIN_AGE_MS))
    .map(({ name }) => name);
}

/** The backups to delete after one that is not scheduled. It displaces only those with the same reason. */
export function displacedBackups(
  names: readonly string[],
  now: number,
  reason: BackupReason,
  { keep, mark }: Schedule,
): readonly string[] {
  return inOrder(names, now, mark)
    .filter((backup) => backup.reason === reason)
    .slice(0, reason === 'manual' ? -keep : -KEEP_OF_OPERATION)
    .map(({ name }) => name);
}

/**
 * The backups to delete where no scheduled ones replace them: those that are older than the schedule would keep.
 *
 * @param isObsolete whether a time has certainly passed
 */
export function outdatedBackups(
  names: readonly string[],
  isObsolete: (time: number) => boolean,
  { intervalMs, keep, keepHourly = 0, keepDaily = 0, mark }: Schedule,
): readonly string[] {
  const ageMs = Math.max(MIN_AGE_MS, keep * intervalMs, keepHourly * HOUR_MS, keepDaily * DAY_MS);
  return names.filter((name) => isObsolete((timeOfName(name, mark) ?? Infinity) + ageMs));
}

type Listed = ScheduledName & { readonly name: string };

/** The schedule's backups, oldest first. Those dated in the future come first: they predate a backward clock change. */
function inOrder(names: readonly string[], now: number, mark: string): Listed[] {
  const own = names.toSorted().flatMap((name) => {
    const parsed = parseScheduledName(name);
    return parsed?.mark === mark ? [{ ...parsed, name }] : [];
  });
  return [...own.filter(({ time }) => time > now), ...own.filter(({ time }) => time <= now)];
}
