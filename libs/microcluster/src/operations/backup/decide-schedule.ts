/** Decides from the files of a directory when the next backup is due, and which ones are too many. */

const NAME = /^backup-(\d{4})-(\d\d)-(\d\d)T(\d\d)(\d\d)(\d\d)Z-([0-9a-f]{8})\.mcb$/;

/**
 * The name of a backup that is taken at `time`, in UTC; names sort as times do.
 *
 * @param mark of the schedule, eight hexadecimal digits
 */
export function scheduledName(time: Date, mark: string): string {
  const text = time.toISOString().replace(/\.\d+Z$/, 'Z');
  return `backup-${text.replaceAll(':', '')}-${mark}.mcb`;
}

/** When the schedule with this mark took the backup of this name; undefined for every other file. */
function timeOfName(name: string, mark: string): number | undefined {
  const [, year, month, day, hour, minute, second, fileMark] = NAME.exec(name) ?? [];
  if (fileMark !== mark) return undefined;
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}

/** How often, and how many are kept. */
export interface ScheduleSettings {
  readonly intervalMs: number;
  readonly keep: number;
}

/** The settings, and what tells the files of this schedule from those of operators and other clusters. */
export interface Schedule extends ScheduleSettings {
  readonly mark: string;
}

/**
 * Milliseconds until the next backup: an interval after the newest file. Files from the future were made before
 * the clock was set back; when, nobody can say, so that they do not count.
 */
export function dueIn(names: readonly string[], now: number, schedule: Schedule): number {
  const times = names
    .map((name) => timeOfName(name, schedule.mark))
    .filter((time) => time !== undefined);
  const newest = Math.max(...times.filter((time) => time <= now));
  return Math.max(0, newest + schedule.intervalMs - now);
}

/**
 * The backups that go: all but the newest, where those from the future are the oldest, as they were made before
 * the clock was set back. All other files stay, whoever put them there, backups too.
 */
export function expiredBackups(
  names: readonly string[],
  now: number,
  { keep, mark }: Schedule,
): readonly string[] {
  const ours = names.filter((name) => timeOfName(name, mark) !== undefined).toSorted();
  const isFuture = (name: string): boolean => (timeOfName(name, mark) ?? 0) > now;
  const inOrder = [...ours.filter(isFuture), ...ours.filter((name) => !isFuture(name))];
  return inOrder.slice(0, -keep);
}
