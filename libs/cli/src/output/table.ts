/** Renders rows as a grid, as columns without borders, or as CSV. */
import { spreadsheetText } from '@microcluster/nest/operator-input';
import stringWidth from 'string-width';
import { escapeLines } from './escaping-terminal.js';

type Row = readonly string[];

/** An ASCII grid with centered headers and a line between all rows. */
export function gridTable(header: Row, rows: readonly Row[]): string {
  const grid = gridParts(header, rows);
  return grid.head + grid.rows.map((row) => row + grid.rule).join('');
}

/** The approximate number of characters that are aligned together. */
const PAGE_LENGTH = 2 ** 21;
/** Limits the rows of a page if their cells are short. */
const CELL_OVERHEAD = 16;

/**
 * An ASCII grid as SQL shells print it, with no lines between the data rows. A large one is printed in pages, so that
 * it needs little memory, and the widths of its columns can change from page to page.
 */
export class SqlTable {
  private page: Row[] = [];
  /** The length of the longest cell in each column of the page. */
  private lengths: number[] = [];
  private isFirstPage = true;

  constructor(
    private readonly header: Row,
    private readonly out: (text: string) => void,
  ) {}

  add(row: Row): void {
    const lengths = row.map((cell, at) => Math.max(cell.length, this.lengths[at] ?? 0));
    const lineLength = lengths.reduce((sum, length) => sum + length + CELL_OVERHEAD, 0);
    const isFull = this.page.length > 0 && lineLength * this.page.length > PAGE_LENGTH;
    if (isFull) this.print(false);
    this.lengths = isFull ? row.map(({ length }) => length) : lengths;
    this.page.push(row);
  }

  end(): void {
    this.print(true);
  }

  private print(isLastPage: boolean): void {
    const { head, rows, rule } = gridParts(this.header, this.page);
    if (this.isFirstPage) this.out(head);
    this.out(rows.join('') + (isLastPage && rows.length > 0 ? rule : ''));
    this.isFirstPage = false;
    this.page = [];
  }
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

function gridParts(
  header: Row,
  rows: readonly Row[],
): { head: string; rows: string[]; rule: string } {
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
  return { head: rule + line(title, center) + rule, rows: printed, rule };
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

function csvCell(value: string): string {
  const cell = escapeLines(spreadsheetText(value));
  // Quote semicolons and tabs too, because some spreadsheets also split unquoted text at semicolons and tabs.
  return /[",;\t\n]|^\s/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
}
