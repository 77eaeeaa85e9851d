/** Converts stored values to PostgreSQL's text form. Transformers are not involved. */
import { toDate } from '@microcluster/dqlite/internal';
import type { ColumnMetadata } from './entity-tables.js';
import { decimalPlaces } from './stored-values.js';

/**
 * @param type the type of the target column
 * @param onRounding called for a value that has more decimal places than that type
 */
export function postgresTextConverter(
  column: ColumnMetadata,
  type: string,
  onRounding: () => void,
): (stored: unknown) => string {
  const convert = scalarConverter(type);
  const places = /^(?:numeric\(\d+,|time\w*\()(\d+)\)/.exec(type)?.[1];
  const scalar = (stored: unknown): string => {
    const text = convert(stored);
    if (places !== undefined && decimalPlaces(text) > Number(places)) onRounding();
    return text;
  };
  if (!type.endsWith('[]')) return scalar;
  if (type.startsWith('json'))
    return (stored) => arrayLiteral(jsonElements(String(stored)), String);
  const element = type === 'bytea[]' ? (hex: unknown): string => `\\x${String(hex)}` : scalar;
  return (stored) => {
    const text = String(stored);
    if (text.startsWith('[')) return arrayLiteral(JSON.parse(text), element);
    // A transformer may have written a literal itself.
    if (column.type !== 'simple-enum' || text.startsWith('{')) return text;
    return arrayLiteral(text.split(',').filter(Boolean), element);
  };
}

function scalarConverter(type: string): (stored: unknown) => string {
  if (type.startsWith('timestamp')) {
    return (stored) => timestampText(stored, type.includes('without'));
  }
  if (type === 'bytea') {
    return (stored) =>
      `\\x${(Buffer.isBuffer(stored) ? stored : Buffer.from(String(stored))).toString('hex')}`;
  }
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  return (stored) => (Buffer.isBuffer(stored) ? decoder.decode(stored) : String(stored));
}

/** @param isLocal whether the column has no zone, so that the driver reads it as local time */
function timestampText(stored: unknown, isLocal: boolean): string {
  const date = toDate(stored);
  if (!(date instanceof Date) || Number.isNaN(date.getTime())) return String(stored);
  const clock = new Date(date);
  if (isLocal) {
    // getTimezoneOffset() omits the seconds of historical offsets.
    clock.setUTCFullYear(date.getFullYear(), date.getMonth(), date.getDate());
    clock.setUTCHours(date.getHours(), date.getMinutes(), date.getSeconds());
  }
  const microseconds = /:\d\d\.\d{3}(\d+)/.exec(String(stored))?.[1] ?? '';
  return clock.toISOString().replace('Z', `${microseconds}Z`);
}

function arrayLiteral(array: readonly unknown[], convert: (element: unknown) => string): string {
  const elements = array.map((element) => {
    if (element === null) return 'NULL';
    if (Array.isArray(element)) return arrayLiteral(element, convert);
    return `"${convert(element).replaceAll(/["\\]/g, '\\$&')}"`;
  });
  return `{${elements.join(',')}}`;
}

/** Splits a JSON array without parsing its numbers. */
function jsonElements(text: string): (string | null)[] {
  const tokens = text.trim().match(/"[^"\\]*(?:\\.[^"\\]*)*"|[^"[\]{},]+|./g) ?? [];
  if (tokens[0] !== '[') throw new RangeError('it is not an array');
  const elements = [''];
  let depth = 0;
  for (const token of tokens.slice(1, -1)) {
    if (token === '[' || token === '{') depth += 1;
    if (token === ']' || token === '}') depth -= 1;
    elements.push(token === ',' && depth === 0 ? '' : `${elements.pop()}${token}`);
  }
  return elements
    .map((it) => it.trim())
    .filter(Boolean)
    .map((element) => (element === 'null' ? null : element));
}
