/** Encodes and decodes DATETIME columns as Go's driver does (protocol.md, "Tables"). */

/**
 * Formats a time as `YYYY-MM-DD hh:mm:ss[.fff]+00:00`, without trailing zeros in the fraction.
 *
 * @throws RangeError for an invalid date, or a year outside 0 to 9999, which the format cannot represent
 */
export function encodeTime(time: Date): string {
  const iso = time.toISOString();
  if (!/^\d{4}-/.test(iso)) {
    throw new RangeError(`The time ${iso} is outside the supported years 0000 to 9999`);
  }
  const fraction = iso.slice(20, 23).replace(/0+$/, '');
  return `${iso.slice(0, 10)} ${iso.slice(11, 19)}${fraction === '' ? '' : `.${fraction}`}+00:00`;
}

const TEXT =
  /^(\d{4}-\d{2}-\d{2})(?:[ T](\d{2}:\d{2})(?::(\d{2})(?:\.(\d{1,9})\d*)?)?)?\s*(Z|[+-]\d{2}:?\d{2})?$/;

/**
 * Parses a DATETIME cell. It accepts a `Date`, Unix seconds as an integer, and Go's format, in which seconds, fraction
 * and offset are optional and the default zone is UTC. SQL NULL arrives as `null`, or as `''` over the wire protocol.
 * Digits below a millisecond are dropped.
 *
 * @returns the time, or `undefined` for NULL
 * @throws TypeError for any other value
 */
export function decodeTime(cell: unknown): Date | undefined {
  if (cell === null || cell === undefined || cell === '') return undefined;
  const time = parse(cell);
  if (time === undefined || Number.isNaN(time.getTime())) {
    throw new TypeError(`A time column holds ${describe(cell)}, which is not a valid time`);
  }
  return time;
}

function parse(cell: unknown): Date | undefined {
  if (cell instanceof Date) return cell;
  if (typeof cell === 'bigint' || typeof cell === 'number') return new Date(Number(cell) * 1000);
  const parts = typeof cell === 'string' ? TEXT.exec(cell.trim()) : null;
  if (parts === null) return undefined;
  const [, day = '', clock = '00:00', seconds = '00', fraction = '', zone] = parts;
  const iso = `${day}T${clock}:${seconds}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  return new Date(new Date(iso).getTime() - offsetMinutes(zone) * 60_000);
}

function offsetMinutes(zone: string | undefined): number {
  if (zone === undefined || zone === 'Z') return 0;
  const minutes = Number(zone.slice(1, 3)) * 60 + Number(zone.slice(-2));
  return zone.startsWith('-') ? -minutes : minutes;
}

function describe(cell: unknown): string {
  return typeof cell === 'string' ? `the text "${cell.slice(0, 40)}"` : `a ${typeof cell}`;
}
