/** Sends the rows of a list as a CSV or JSON file. */
import { Readable } from 'node:stream';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { badRequest } from '../errors/microcluster-error.js';
import { RawReply } from '../http/core-router/core-route.js';
import { spreadsheetText } from '../protocol/operator-input/spreadsheet-text.js';

const CHUNK_LENGTH = 64 * 1024;
/** How long the client of an export may stop reading. */
export const MAX_PAUSE_MS = 60_000;

/** Bytes are written in hexadecimal. `json` is any JSON text, such as an array or the number `3.0`. */
export type ExportValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | Uint8Array
  | { readonly json: string };

export interface ListExport {
  readonly columns: readonly string[];
  /** The values of each row, in the order of the columns. */
  readonly rows: Iterable<readonly ExportValue[]> | AsyncIterable<readonly ExportValue[]>;
}

interface Format {
  readonly type: string;
  readonly start: string;
  readonly row: (values: readonly ExportValue[], index: number) => string;
  readonly end: string;
}

/**
 * Creates the response of a route that exports a list, in the format that the query parameter `format` names: `csv` or
 * `json`. The rows are read as fast as the client receives them. The response is cut off if the client stops reading for
 * a minute.
 *
 * @throws MicroclusterError 400 for another format, and the errors of `open` and of the first rows
 */
export async function exportList(
  parameters: URLSearchParams,
  open: () => Promise<ListExport>,
): Promise<RawReply> {
  const extension = parameters.get('format');
  if (extension !== 'csv' && extension !== 'json') {
    throw badRequest('Invalid format: use csv or json');
  }
  const { columns, rows } = await open();
  const format = extension === 'csv' ? csvFormat(columns) : jsonFormat(columns);
  const chunks = withPauseLimit(chunksOf(format, rows), () => body.destroy());
  const first = await chunks.next();
  const body: Readable = Readable.from(chunks, { objectMode: false });
  body.unshift(first.value);
  return new RawReply(200, body, {
    'Content-Type': `${format.type}; charset=utf-8`,
    'Content-Disposition': `attachment; filename="export.${extension}"`,
  });
}

async function* chunksOf(format: Format, rows: ListExport['rows']): AsyncGenerator<string> {
  let chunk = format.start;
  let index = 0;
  for await (const values of rows) {
    chunk += format.row(values, index++);
    if (chunk.length < CHUNK_LENGTH) continue;
    yield chunk;
    chunk = '';
  }
  yield chunk + format.end;
}

async function* withPauseLimit(
  chunks: AsyncIterable<string>,
  onTimeout: () => void,
): AsyncGenerator<string> {
  for await (const chunk of chunks) {
    const timer = setTimeout(onTimeout, MAX_PAUSE_MS).unref();
    try {
      yield chunk;
    } finally {
      clearTimeout(timer);
    }
  }
}

/** RFC 4180. Excel needs the byte order mark to read UTF-8. Every text is quoted, so NULL differs from empty text. */
function csvFormat(columns: readonly string[]): Format {
  const row = (values: readonly ExportValue[]): string => `${values.map(csvCell).join(',')}\r\n`;
  return { type: 'text/csv', start: `\uFEFF${row(columns)}`, row, end: '' };
}

function csvCell(value: ExportValue): string {
  if (value === null) return '';
  if (typeof value === 'string') return `"${spreadsheetText(value).replaceAll('"', '""')}"`;
  if (value instanceof Uint8Array) return csvCell(hexOf(value));
  if (typeof value !== 'object') return spreadsheetText(String(value));
  // A number or a boolean needs no quotes.
  if (/^[-\dtf]/.test(value.json)) return value.json;
  return csvCell(value.json.startsWith('"') ? String(JSON.parse(value.json)) : value.json);
}

/** An array with one object on each line. */
function jsonFormat(columns: readonly string[]): Format {
  const names = columns.map((name) => JSON.stringify(name));
  const row = (values: readonly ExportValue[], index: number): string =>
    `${index === 0 ? '' : ','}\n{${values.map((value, at) => `${names[at]}:${jsonCell(value)}`).join(',')}}`;
  return { type: 'application/json', start: '[', row, end: '\n]\n' };
}

function jsonCell(value: ExportValue): string {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`;
  if (value instanceof Uint8Array) return `"${hexOf(value)}"`;
  return typeof value === 'object' && value !== null ? value.json : JSON.stringify(value);
}

function hexOf({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('hex');
}
