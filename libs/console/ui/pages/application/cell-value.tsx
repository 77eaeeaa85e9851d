import type { JSX } from 'preact';
import type { Cell, PageColumn } from '../../../src/pages/pages.types.js';
import { Badge } from '../../components/badge.js';
import { Missing } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatBytes, formatNumber } from '../../format.js';

/** Formats a value by the type of its column. A value that does not fit that type is shown as it is. */
export function CellValue(props: {
  readonly column: PageColumn;
  readonly cell: Cell;
  /** Shows a time as a date, and a size also in bytes. */
  readonly exact?: boolean;
}): JSX.Element {
  const { column, cell, exact = false } = props;
  if (cell === null || cell === '') return <Missing text="None" />;
  const text = typeof cell === 'boolean' ? (cell ? 'Yes' : 'No') : String(cell);
  if (column.type === 'status') {
    const tone = Object.hasOwn(column.tones, String(cell)) ? column.tones[String(cell)] : undefined;
    return <Badge tone={tone ?? 'neutral'}>{text}</Badge>;
  }
  if (column.type === 'time') return <Time value={text} absolute={exact} />;
  // Parse numeric text, because TypeORM returns `bigint` and `decimal` columns as text.
  const number = /^-?\d{1,15}(?:\.\d+)?$/.test(text) ? Number(text) : undefined;
  if (number === undefined || column.type === 'text') return <>{text}</>;
  if (column.type === 'number') return <span class="nowrap">{formatNumber(number)}</span>;
  return (
    <span class="nowrap">
      {formatBytes(number)}
      {exact && number >= 1_024 && <span class="muted"> ({formatNumber(number)} bytes)</span>}
    </span>
  );
}
