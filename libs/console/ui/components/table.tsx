import type { ComponentChildren, JSX } from 'preact';

export interface Column<Row> {
  readonly title: string;
  readonly render: (row: Row) => ComponentChildren;
  /** `number` aligns right. `actions` also hides the title, except from screen readers. */
  readonly kind?: 'number' | 'actions';
  /** Makes the title a button that sorts by this column. */
  readonly sort?: {
    readonly direction: 'ascending' | 'descending' | undefined;
    readonly onClick: () => void;
  };
}

export interface TableProps<Row> {
  /** The accessible name. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly rowKey: (row: Row, index: number) => string | number;
  /** Shown instead of a table without rows, usually an `<Empty>`. */
  readonly empty?: ComponentChildren;
  /** Keeps the columns on a phone, and scrolls. By default, each row becomes a list of labeled values. */
  readonly scrolls?: boolean;
}

export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { label, columns, rows, empty } = props;
  if (rows.length === 0 && empty !== undefined) return <>{empty}</>;
  return (
    // Make the table focusable, so that a keyboard can scroll it.
    <div class="table" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label} class={props.scrolls === true ? undefined : 'stacks'}>
        <thead>
          <tr>
            {columns.map((column, index) => (
              <Heading key={index} column={column} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, position) => (
            <tr key={props.rowKey(row, position)}>
              {columns.map(({ title, kind, render }, index) => (
                <td key={index} data-kind={kind} data-title={title}>
                  <div>{render(row)}</div>
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Heading<Row>({ column }: { readonly column: Column<Row> }): JSX.Element {
  const { title, kind, sort } = column;
  return (
    <th scope="col" data-kind={kind} aria-sort={sort?.direction}>
      {sort === undefined ? (
        <span class={kind === 'actions' ? 'visually-hidden' : undefined}>{title}</span>
      ) : (
        <button type="button" onClick={sort.onClick}>
          {title}
        </button>
      )}
    </th>
  );
}

/** A value that is absent, such as the version of a member that has never responded. */
export function Missing({ text = 'Not available' }: { readonly text?: string }): JSX.Element {
  return <span class="muted">{text}</span>;
}
