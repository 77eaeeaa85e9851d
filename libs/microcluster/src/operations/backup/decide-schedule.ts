/** Decides from a listing when the next scheduled backup is due, and which backups to delete. */

const HOUR_MS = 3_600_000;
const NAME =
  /^backup-(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d)Z-([0-9a-f]{8}|[0-9a-f]{16})(?:-[0-9a-f]{6})?\.mcb(\.age)?$/;

/**
 * The file name of a backup taken at `time`. The time is in UTC, so names sort chronologically.
 *
 * @param mark the schedule's ID in hexadecimal digits: 8 for a member, and 16 for a cluster
 * @param options.tag six hexadecimal digits that distinguish backups of the same second
 */
export function scheduledName(
  time: Date,
  mark: string,
  options: { readonly isEncrypted?: boolean; readonly tag?: string | undefined } = {},
): string {
  const text = time.toISOString().replace(/\.\d+Z$/, 'Z');
  const id = options.tag === undefined ? mark : `${mark}-${options.tag}`;
  return `backup-${text.replaceAll(':', '')}-${id}.mcb${options.isEncrypted === true ? '.age' : ''}`;
}

export interface ScheduledName {
  /** In milliseconds since the Unix epoch. */
  readonly time: number;
  readonly mark: string;
  readonly isEncrypted: boolean;
}

/** The parts of a name that {@link scheduledName} has returned, or `undefined` for any other name. */
export function parseScheduledName(name: string): ScheduledName | undefined {
  const [, hour, minute, second, mark, suffix] = NAME.exec(name) ?? [];
  const time = Date.parse(`${hour}:${minute}:${second}Z`);
  if (mark === undefined || Number.isNaN(time)) return undefined;
  return { time, mark, isEncrypted: suffix !== undefined };
}

/** The time in a file name, or `undefined` if the file does not belong to the schedule `mark`. */
function timeOfName(name: string, mark: string): number | undefined {
  const parsed = parseScheduledName(name);
  return parsed?.mark === mark ? parsed.time : undefined;
}

/** How often to take a backup, and how many to keep. */
export interface ScheduleSettings {
  readonly intervalMs: number;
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

/** Milliseconds until the next backup is due, which is one interval after the newest one. */
export function dueIn(names: readonly string[], now: number, schedule: Schedule): number {
  const newest = newestTime(names, now, schedule.mark) ?? -Infinity;
  return Math.max(0, newest + schedule.intervalMs - now);
}

/**
 * The backups to delete. It keeps the newest `keep`, and the newest one of each of the last `keepHourly` hours and
 * `keepDaily` days that have a backup, so an outage deletes nothing. Files dated in the future count as the oldest,
 * because they predate a backward clock change. Files that do not belong to this schedule are never included.
 */
export function expiredBackups(
  names: readonly string[],
  now: number,
  { keep, keepHourly = 0, keepDaily = 0, mark }: Schedule,
): readonly string[] {
  const scheduled = names.filter((name) => timeOfName(name, mark) !== undefined).toSorted();
  const isFuture = (name: string): boolean => (timeOfName(name, mark) ?? 0) > now;
  const inOrder = [...scheduled.filter(isFuture), ...scheduled.filter((name) => !isFuture(name))];
  const newestOfEach = (periodMs: number, count: number): string[] => {
    const newest = new Map<number, string>();
    for (const name of inOrder.toReversed()) {
      const period = Math.floor((timeOfName(name, mark) ?? 0) / periodMs);
      if (newest.size < count && !newest.has(period)) newest.set(period, name);
    }
    return [...newest.values()];
  };
  const kept = new Set([
    ...newestOfEach(HOUR_MS, keepHourly),
    ...newestOfEach(24 * HOUR_MS, keepDaily),
  ]);
  return inOrder.slice(0, -keep).filter((name) => !kept.has(name));
}
