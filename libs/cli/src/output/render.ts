/** Prints a list in the format that the operator chose. */
import { escapeControls } from '@microcluster/nest/operator-input';
import type { Settings } from '../settings.js';
import { compactTable, csv, gridTable } from './table.js';

const FORMATS = ['table', 'json', 'yaml', 'csv', 'compact'] as const;
export type Format = (typeof FORMATS)[number];

export interface FormatFlag {
  readonly format: string;
}

export interface Listing {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The data as the API returned it, for JSON and YAML. */
  readonly objects: unknown;
  /** Whether the rows are already in a meaningful order, which is then kept. Default `false`. */
  readonly isSorted?: boolean;
}

/** @throws Error `Invalid format "x"` for anything but the five formats */
export function assertFormat(format: string): asserts format is Format {
  if (!FORMATS.some((known) => known === format)) throw new Error(`Invalid format "${format}"`);
}

export async function printListing(
  { terminal }: Settings,
  format: Format,
  listing: Listing,
): Promise<void> {
  terminal.out(await render(format, listing));
}

/** The text of a listing, ending in a newline unless it is empty. */
export async function render(format: Format, listing: Listing): Promise<string> {
  const rows = listing.isSorted === true ? listing.rows : sortNaturally(listing.rows);
  switch (format) {
    case 'table':
      return gridTable(listing.header, rows);
    case 'compact':
      return compactTable(listing.header, rows);
    case 'csv':
      return csv(rows);
    case 'json':
      return `${escapeControls(jsonOf(listing.objects))}\n`;
    case 'yaml':
      return yamlOf(listing.objects);
  }
}

async function yamlOf(objects: unknown): Promise<string> {
  // Imported on demand, because loading it takes longer than the rest of a short command.
  const { Document, visit } = await import('yaml');
  const document = new Document(objects);
  visit(document, {
    Scalar(_key, scalar) {
      // Use double quotes for control characters, because YAML has escapes only in double quotes.
      const text = String(scalar.value);
      if (escapeControls(text, '\n') !== text) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  const yaml = document.toString({ indentSeq: false, lineWidth: 0, doubleQuotedAsJSON: true });
  return escapeControls(yaml, '\n');
}

const collator = new Intl.Collator('en', { numeric: true });

/** Sorts rows column by column, comparing embedded numbers numerically: c2 before c10. */
function sortNaturally(rows: readonly (readonly string[])[]): (readonly string[])[] {
  return [...rows].sort((a, b) => {
    for (let column = 0; column < Math.max(a.length, b.length); column += 1) {
      const order = collator.compare(a[column] ?? '', b[column] ?? '');
      if (order !== 0) return order;
    }
    return 0;
  });
}

/** JSON on one line. A bigint becomes a number with all its digits. */
function jsonOf(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return `[${value.map(jsonOf).join(',')}]`;
  if (typeof value === 'object' && value !== null) {
    const fields = Object.entries(value).map(([key, of]) => `${JSON.stringify(key)}:${jsonOf(of)}`);
    return `{${fields.join(',')}}`;
  }
  return JSON.stringify(value ?? null);
}
