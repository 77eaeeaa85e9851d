/** Formats numbers for display. The member searches these texts, and the browser shows them, so it imports nothing. */

export const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

const [WHOLE, TENTHS, HUNDREDTHS, EXACT] = [digits(0), digits(1), digits(2), digits(100)];

function digits(maximumFractionDigits: number): Intl.NumberFormat {
  return new Intl.NumberFormat('en-US', { maximumFractionDigits });
}

/** Keeps all digits of a number that is given as text. */
export function formatNumber(value: number | `${number}`): string {
  return EXACT.format(value);
}

/** Rounds a measurement to about three digits. */
export function formatMeasurement(value: number): string {
  return (value >= 100 ? WHOLE : value >= 1 ? TENTHS : HUNDREDTHS).format(value);
}

export function formatBytes(bytes: number): string {
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${formatMeasurement(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

/** TypeORM returns `bigint` and `decimal` columns as text. */
export function isNumeric(text: string): text is `${number}` {
  return /^-?\d+(?:\.\d+)?$/.test(text);
}

/** The text of a cell of an application's page. A value that does not fit its column's type is shown as it is. */
export function cellText(cell: string | number | boolean, type: string): string {
  if (typeof cell === 'boolean') return cell ? 'Yes' : 'No';
  const text = String(cell);
  if (!isNumeric(text)) return text;
  if (type === 'number') return formatNumber(text);
  return type === 'bytes' ? formatBytes(Number(text)) : text;
}
