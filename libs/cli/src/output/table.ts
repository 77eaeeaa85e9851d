/** Renders rows as a grid, as columns without borders, or as CSV. */
import stringWidth from 'string-width';
import { escapeLines } from './escaping-terminal.js';

type Row = readonly string[];

/** An ASCII grid with centered headers and a line between all rows. */
export function gridTable(header: Row, rows: readonly Row[]): string {
  return grid(header, rows, true);
}

/** An ASCII grid as SQL shells print it, with no lines between the data rows. */
export function sqlTable(header: Row, rows: readonly Row[]): string {
  return grid(header, rows, false);
}

/** Columns without borders, for `awk` and narrow terminals. */
export function compactTable(header: Row, rows: readonly Row[]): string {
  const lines = [header, ...rows].map((row) => row.map(visible));
  const widths = columnWidths(lines);
  return lines
    .map((row) => {
      const cells = widths.map((width, at) => padEnd(row[at] ?? '', width));
      return ` ${cells.join('  ').trimEnd()}\n`;
    })
    .join('');
}

/** Comma-separated values without a header (RFC 4180 quoting, newline as line end). */
export function csv(rows: readonly Row[]): string {
  return rows.map((row) => `${row.map(csvCell).join(',')}\n`).join('');
}

function grid(header: Row, rows: readonly Row[], lineBetweenRows: boolean): string {
  const title = header.map(visible);
  const body = rows.map((row) => row.map((cell) => cell.split('\n').map(visible)));
  const widths = columnWidths([title, ...body.flatMap((row) => linesOf(row))]);
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+\n`;
  const line = (cells: Row, pad: (text: string, width: number) => string): string =>
    `|${widths.map((width, at) => ` ${pad(cells[at] ?? '', width)} `).join('|')}|\n`;

  const printed = body.map((row) =>
    linesOf(row)
      .map((cells) => line(cells, padEnd))
      .join(''),
  );
  return (
    rule +
    line(title, center) +
    rule +
    printed.join(lineBetweenRows ? rule : '') +
    (printed.length > 0 ? rule : '')
  );
}

/** Splits a row with multi-line cells into single-line rows. */
function linesOf(row: readonly Row[]): string[][] {
  const height = Math.max(1, ...row.map((cell) => cell.length));
  return Array.from({ length: height }, (_, at) => row.map((cell) => cell[at] ?? ''));
}

function columnWidths(lines: readonly Row[]): number[] {
  const widths: number[] = [];
  for (const line of lines) {
    line.forEach((cell, at) => {
      widths[at] = Math.max(widths[at] ?? 0, stringWidth(cell));
    });
  }
  return widths;
}

/** Escapes control characters, so that data can neither break the table nor control the terminal. */
function visible(text: string): string {
  return text.replaceAll(/[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length > 2 ? `\\u${code.padStart(4, '0')}` : `\\x${code.padStart(2, '0')}`;
  });
}

function padEnd(text: string, width: number): string {
  return text + ' '.repeat(width - stringWidth(text));
}

function center(text: string, width: number): string {
  const gap = width - stringWidth(text);
  const left = Math.floor(gap / 2);
  return ' '.repeat(left) + text + ' '.repeat(gap - left);
}

/** A spreadsheet evaluates a cell that begins with one of these, even after white space. */
const FORMULA = /^\s*[=+\-@＝＋－＠]/;
/** A negative number, or the hyphen that stands for no value. */
const NEGATIVE = /^-(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?)?$/i;

function csvCell(value: string): string {
  const cell = escapeLines(FORMULA.test(value) && !NEGATIVE.test(value) ? `'${value}` : value);
  // Quote semicolons and tabs too, because some spreadsheets also split unquoted text at semicolons and tabs.
  return /[",;\t\n]|^\s/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
}
