/** Reads values for display. The database truncates them, so a large value never reaches the daemon. */
import type { ValuePreview } from '../../protocol/sql-preview.js';

/**
 * An SQL expression for the storage class, size and first `maxBytes` bytes of a value. Pass its result to
 * {@link parsePreview}.
 *
 * Text is sent in hexadecimal, because the wire protocol ends a string at a NUL character.
 *
 * @param column a quoted column name. The expression evaluates it several times.
 */
export function previewSql(column: string, maxBytes: number): string {
  const start = (bytes: string): string =>
    `length(${bytes}) || ':' || hex(substr(${bytes}, 1, ${maxBytes}))`;
  return `CASE typeof(${column})
    WHEN 'integer' THEN 'integer:' || ${column}
    WHEN 'text' THEN 'text:' || ${start(`CAST(${column} AS BLOB)`)}
    WHEN 'blob' THEN 'blob:' || ${start(column)}
    ELSE ${column} END`;
}

/** Converts the result of a {@link previewSql} expression. */
export function parsePreview(result: unknown): ValuePreview {
  if (typeof result === 'number') return realPreview(result);
  if (typeof result !== 'string') return null;
  const [type, number = '', hex = ''] = result.split(':');
  if (type === 'integer') return { type, value: number };
  return bytesPreview(type === 'text' ? type : 'blob', Buffer.from(hex, 'hex'), Number(number));
}

/** The preview of a value that has been read completely. A whole `number` counts as an integer. */
export function previewOf(value: unknown, maxBytes: number): ValuePreview {
  if (value === null || value === undefined) return null;
  if (typeof value === 'number' && !Number.isSafeInteger(value)) return realPreview(value);
  if (typeof value === 'number' || typeof value === 'bigint') {
    return { type: 'integer', value: String(value) };
  }
  const isBlob = value instanceof Uint8Array;
  const bytes = isBlob ? Buffer.from(value) : Buffer.from(String(value));
  return bytesPreview(isBlob ? 'blob' : 'text', bytes.subarray(0, maxBytes), bytes.length);
}

function realPreview(value: number): ValuePreview {
  return { type: 'real', value: formatReal(value) };
}

/** The shortest digits that identify a real. It never looks like an integer. */
export function formatReal(value: number): string {
  const digits = Object.is(value, -0) ? '-0' : String(value).replace('Infinity', 'Inf');
  return /^-?\d+$/.test(digits) ? `${digits}.0` : digits;
}

function bytesPreview(type: 'text' | 'blob', start: Buffer, bytes: number): ValuePreview {
  const truncated = start.length < bytes;
  // In streaming mode, the decoder holds back a character that the truncation has split.
  const value =
    type === 'blob'
      ? start.toString('hex')
      : new TextDecoder('utf-8', { ignoreBOM: true }).decode(start, { stream: truncated });
  return { type, value, bytes, truncated };
}
