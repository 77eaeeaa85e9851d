/** Shows stored values so that NULL, text, numbers and blobs cannot be mistaken for each other. */
import type { ValuePreview } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { Details } from '../../components/details.js';
import type { Column } from '../../components/table.js';
import { formatBytes } from '../../format.js';

const CELL_BLOB_BYTES = 8;
const DETAIL_BLOB_BYTES = 1024;
/** Control characters other than tabs and line breaks, which a browser would not display. */
// oxlint-disable-next-line no-control-regex
const INVISIBLE = /[\0-\b\v\f\x0e-\x1f]/g;
const CONTROL_PICTURES = 0x2400;

/** The column of a table that shows the values at one position of its rows. */
export function valueColumn<Row>(
  title: string,
  rows: readonly Row[],
  valueOf: (row: Row) => ValuePreview | undefined,
): Column<Row> {
  const types = rows.flatMap((row) => valueOf(row)?.type ?? []);
  const isNumber = types.length > 0 && types.every((type) => type === 'integer' || type === 'real');
  return {
    title,
    render: (row) => <Value value={valueOf(row) ?? null} />,
    ...(isNumber && { kind: 'number' }),
  };
}

/** All values of one row, as completely as the member has sent them. */
export function RowValues(props: {
  readonly columns: readonly string[];
  readonly values: readonly ValuePreview[];
}): JSX.Element {
  const items = props.columns.map(
    (name, at) => [name, <FullValue value={props.values[at] ?? null} />] as const,
  );
  return <Details items={items} />;
}

function Value({ value }: { readonly value: ValuePreview }): JSX.Element {
  if (value === null) return <span class="value-tag">NULL</span>;
  if (!('bytes' in value)) return <span class="value number">{value.value}</span>;
  if (value.type === 'blob') {
    return (
      <span class="value">
        <span class="value-tag">BLOB {formatBytes(value.bytes)}</span>{' '}
        {value.value.slice(0, 2 * CELL_BLOB_BYTES)}
        {value.bytes > CELL_BLOB_BYTES && '…'}
      </span>
    );
  }
  if (value.bytes === 0) return <span class="value-tag">empty text</span>;
  return (
    <span class="value">
      {visible(value.value)}
      {value.truncated && '…'}
    </span>
  );
}

function FullValue({ value }: { readonly value: ValuePreview }): JSX.Element {
  if (value === null) return <Value value={value} />;
  if (!('bytes' in value)) return <TypedValue text={value.value} type={value.type} />;
  const isBlob = value.type === 'blob';
  const hex = value.value.slice(0, 2 * DETAIL_BLOB_BYTES);
  const shown = isBlob ? hex.length / 2 : new Blob([value.value]).size;
  const isPart = value.truncated || (isBlob && shown < value.bytes);
  const size = `${isPart ? `first ${formatBytes(shown)} of ` : ''}${formatBytes(value.bytes)}`;
  return <TypedValue text={isBlob ? hex : visible(value.value)} type={`${value.type}, ${size}`} />;
}

function TypedValue(props: { readonly text: string; readonly type: string }): JSX.Element {
  return (
    <>
      <div class="mono">{props.text}</div>
      <small class="muted">{props.type}</small>
    </>
  );
}

function visible(text: string): string {
  return text.replaceAll(INVISIBLE, (character) =>
    String.fromCharCode(CONTROL_PICTURES + character.charCodeAt(0)),
  );
}
