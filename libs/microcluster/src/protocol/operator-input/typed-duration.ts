/** Parses durations as operators type them: `10s`, `1h30m`, `500ms`, `2 min`. */
import { isDuration } from '../duration.js';
import { quoted, wordFault } from './typed-word.js';

/** The units, by their names in Go and in systemd. */
const NANOSECONDS = new Map<string, bigint>(
  (
    [
      [1n, 'ns'],
      [1_000n, 'us µs'],
      [1_000_000n, 'ms'],
      [1_000_000_000n, 's sec second seconds'],
      [60_000_000_000n, 'm min minute minutes'],
      [3_600_000_000_000n, 'h hr hour hours'],
      [86_400_000_000_000n, 'd day days'],
    ] as const
  ).flatMap(([length, names]) => names.split(' ').map((name) => [name, length] as const)),
);

const PART = /(\d+)(?:\.(\d+))? ?([a-zµ]+) ?/y;

/** Fractions beyond this many digits are below a nanosecond for every unit. */
const FRACTION_DIGITS = 13;

/**
 * Parses a duration such as `3h`, `1h30m`, `1.5s`, `7d` or `-5m`. A day is 24 hours.
 *
 * @returns nanoseconds
 * @throws Error that quotes the text if it is not a duration
 */
export function parseDuration(text: string): bigint {
  const fault = wordFault(text);
  if (fault !== undefined) throw invalid(text, `it ${fault}`);
  const sign = text.startsWith('-') ? -1n : 1n;
  const body = /^[+-]/.test(text) ? text.slice(1) : text;
  if (body === '0') return 0n;
  let total = 0n;
  let at = 0;
  while (at < body.length) {
    PART.lastIndex = at;
    const match = PART.exec(body);
    const unit = NANOSECONDS.get(match?.[3] ?? '');
    if (!match || unit === undefined) break;
    const fraction = (match[2] ?? '').slice(0, FRACTION_DIGITS);
    total += BigInt(match[1] ?? '0') * unit;
    if (fraction) total += (BigInt(fraction) * unit) / 10n ** BigInt(fraction.length);
    at = PART.lastIndex;
  }
  if (body === '' || at < body.length) throw invalid(text, reasonOf(text));
  if (!isDuration(total)) throw invalid(text, 'it is longer than 292 years');
  return sign * total;
}

function invalid(text: string, reason: string): Error {
  return new Error(`Invalid duration ${quoted(text)}: ${reason}`);
}

function reasonOf(text: string): string {
  // Reject capitals, because M could mean minutes or months.
  if (/\d[A-Z]/.test(text)) return 'units must be lowercase, like 2h, 30m or 10s';
  return 'write it like 10s, 1h30m, 500ms or 7d';
}

/**
 * Parses a timeout: a duration, or a plain number of seconds (`30`, `0.5`).
 *
 * @returns milliseconds, rounded up, at least 0
 */
export function parseTimeLimit(text: string): number {
  const nanoseconds = parseDuration(/^\d+(\.\d+)?$/.test(text) ? `${text}s` : text);
  if (nanoseconds < 0n) throw invalid(text, 'it must not be negative');
  return Number((nanoseconds + 999_999n) / 1_000_000n);
}
