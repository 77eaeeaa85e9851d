/** Formats values for display. */
import { formatNumber } from '../src/number-format.js';

export { formatBytes, formatMeasurement, formatNumber } from '../src/number-format.js';

const DURATION_UNITS = [
  ['year', 365.25 * 86_400],
  ['day', 86_400],
  ['hour', 3_600],
  ['minute', 60],
] as const;
const SAFE_WORD = /^[\w./:@%+=,-]+$/;

/** A command follows `run: `, or calls `microctl` or a package's `NAMEctl` after a colon or in double quotes. */
const COMMAND =
  /(?:(?<=\b[Rr]un: )|(?<=: )(?=[a-z][\w-]*ctl )|"(?=[a-z][\w-]*ctl ))((?:'[^']*'|\\'|(?!\.(?: |$))[^;"'])+)"?/;

/** `1 member`, `1,200 members`. */
export function count(amount: number, noun: string, plural = `${noun}s`): string {
  return `${formatNumber(amount)} ${amount === 1 ? noun : plural}`;
}

/** A duration in its largest unit: `5 minutes`. */
export function formatDuration(ms: number): string {
  const seconds = Math.abs(ms) / 1_000;
  const [unit, size] = DURATION_UNITS.find(([, size]) => seconds >= size) ?? ['second', 1];
  return count(size === 1 ? Math.floor(seconds) : Math.round(seconds / size), unit);
}

/** `5 minutes ago` for a negative offset, and `in 5 minutes` for a positive one. */
export function formatRelative(offsetMs: number): string {
  if (Math.abs(offsetMs) < 2_000) return 'just now';
  return offsetMs < 0 ? `${formatDuration(offsetMs)} ago` : `in ${formatDuration(offsetMs)}`;
}

/** The date and time in the browser's locale and time zone. */
export function formatTime(time: string | number): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** A `microctl` command that can be pasted into a shell. Each argument becomes one word. */
export function microctl(...words: readonly string[]): string {
  return ['microctl', ...words.map(shellWord)].join(' ');
}

/** Splits the doctor's advice into prose, at the even indexes, and commands. */
export function splitCommands(text: string): string[] {
  return text.split(COMMAND);
}

export function shellWord(word: string): string {
  return SAFE_WORD.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
