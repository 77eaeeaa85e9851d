/** Decides from a directory listing when the next scheduled backup is due, and which backups to delete. */

const NAME = /^backup-(\d{4})-(\d\d)-(\d\d)T(\d\d)(\d\d)(\d\d)Z-([0-9a-f]{8})\.mcb$/;

/**
 * The file name of a backup taken at `time`. The time is in UTC, so names sort chronologically.
 *
 * @param mark the schedule's ID, eight hexadecimal digits
 */
export function scheduledName(time: Date, mark: string): string {
  const text = time.toISOString().replace(/\.\d+Z$/, 'Z');
  return `backup-${text.replaceAll(':', '')}-${mark}.mcb`;
}

/** The time in a file name, or `undefined` if the file does not belong to the schedule `mark`. */
function timeOfName(name: string, mark: string): number | undefined {
  const [, year, month, day, hour, minute, second, fileMark] = NAME.exec(name) ?? [];
  if (fileMark !== mark) return undefined;
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}

/** How often to take a backup, and how many to keep. */
export interface ScheduleSettings {
  readonly intervalMs: number;
  readonly keep: number;
}

/** `mark` distinguishes this schedule's files from those of operators and other clusters. */
export interface Schedule extends ScheduleSettings {
  readonly mark: string;
}

/**
 * Milliseconds until the next backup is due, which is one interval after the newest file. Files dated in the future are
 * ignored: they predate a backward clock change, so their real age is unknown.
 */
export function dueIn(names: readonly string[], now: number, schedule: Schedule): number {
  const times = names
    .map((name) => timeOfName(name, schedule.mark))
    .filter((time) => time !== undefined);
  const newest = Math.max(...times.filter((time) => time <= now));
  return Math.max(0, newest + schedule.intervalMs - now);
}

/**
 * The backups to delete: all but the newest `keep`. Files dated in the future count as the oldest, because they predate
 * a backward clock change. Files that do not belong to this schedule are never included.
 */
export function expiredBackups(
  names: readonly string[],
  now: number,
  { keep, mark }: Schedule,
): readonly string[] {
  const scheduled = names.filter((name) => timeOfName(name, mark) !== undefined).toSorted();
  const isFuture = (name: string): boolean => (timeOfName(name, mark) ?? 0) > now;
  const inOrder = [...scheduled.filter(isFuture), ...scheduled.filter((name) => !isFuture(name))];
  return inOrder.slice(0, -keep);
}
