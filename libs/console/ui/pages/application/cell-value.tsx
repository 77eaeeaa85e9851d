import type { JSX } from 'preact';
import { cellText, formatNumber, isNumeric } from '../../../src/number-format.js';
import type { Cell, PageColumn } from '../../../src/pages/pages.types.js';
import { Badge } from '../../components/badge.js';
import { Missing } from '../../components/table.js';
import { Time } from '../../components/time.js';

/** Formats a value by the type of its column. A value that does not fit that type is shown as it is. */
export function CellValue(props: {
  readonly column: PageColumn;
  readonly cell: Cell;
  /** Shows a time as a date, and a size also in bytes. */
  readonly exact?: boolean;
}): JSX.Element {
  const { column, cell, exact = false } = props;
  if (cell === null || cell === '') return <Missing text="None" />;
  const text = cellText(cell, column.type);
  if (column.type === 'status') {
    const tone = Object.hasOwn(column.tones, String(cell)) ? column.tones[String(cell)] : undefined;
    return <Badge tone={tone ?? 'neutral'}>{text}</Badge>;
  }
  if (column.type === 'time') return <Time value={text} absolute={exact} />;
  const digits = String(cell);
  if (column.type === 'text' || !isNumeric(digits)) return <>{text}</>;
  const showsBytes = exact && column.type === 'bytes' && Number(digits) >= 1_024;
  return (
    <span class="nowrap">
      {text}
      {showsBytes && <span class="muted"> ({formatNumber(digits)} bytes)</span>}
    </span>
  );
}
