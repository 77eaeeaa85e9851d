/** A page that the application declares with `@ConsolePage()`. */
import { useSignal } from '@preact/signals';
import { SearchX } from 'lucide-preact';
import type { JSX } from 'preact';
import type { PageRow, PageSummary } from '../../../src/pages/pages.types.js';
import { useLoader } from '../../api/resource.js';
import { can } from '../../api/session.js';
import { Button } from '../../components/button.js';
import { openDialog } from '../../components/dialog.js';
import { Page, Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Table, type Column } from '../../components/table.js';
import { count, formatNumber } from '../../format.js';
import { CellValue } from './cell-value.js';
import { PageActionButton } from './page-action.js';
import { loadListing, type Listing, type View } from './requests.js';
import { RowDialog } from './row-dialog.js';
import './application.css';

const REFRESH_MS = 5_000;
/** Text with more characters may break within a word. */
const LONG_CELL = 40;

export function ApplicationPage({ page }: { readonly page: PageSummary }): JSX.Element {
  const view = useSignal<View>({ search: '', offset: 0 });
  // One resource serves all views, so that the rows stay on screen while the user types.
  const resource = useLoader(page.id, (signal) => loadListing(page.id, view.peek(), signal), {
    everyMs: REFRESH_MS,
  });
  const show = (next: View): void => {
    view.value = next;
    resource.refresh();
  };
  const listing = resource.data;
  const pageActions = listing?.table.actions
    .filter(({ on }) => on === 'page')
    .map((action) => <PageActionButton key={action.id} listing={listing} action={action} />);
  const search = (
    <input
      type="search"
      aria-label={`Search ${page.title}`}
      placeholder="Search"
      maxLength={200}
      onInput={(event) => show({ search: event.currentTarget.value.trim(), offset: 0 })}
    />
  );
  return (
    <Page title={page.title} description={page.description ?? undefined} actions={pageActions}>
      <Panel title={titleOf(listing)} actions={search}>
        <Loaded resource={resource}>
          {(loaded) => (
            <>
              <Rows listing={loaded} />
              <Pager listing={loaded} onChange={(offset) => show({ ...view.value, offset })} />
            </>
          )}
        </Loaded>
      </Panel>
    </Page>
  );
}

function titleOf(listing: Listing | undefined): string {
  if (listing === undefined) return 'Entries';
  const { total } = listing.table;
  return listing.view.search === ''
    ? count(total, 'entry', 'entries')
    : count(total, 'match', 'matches');
}

function Rows({ listing }: { readonly listing: Listing }): JSX.Element {
  const { table, view } = listing;
  const columns = table.columns.map((column, index): Column<PageRow> => ({
    title: column.label,
    ...((column.type === 'number' || column.type === 'bytes') && { kind: 'number' }),
    render: ({ key, cells }) => {
      const value = <CellValue column={column} cell={cells[index] ?? null} />;
      const isLong = String(cells[index]).length > LONG_CELL;
      const classes = isLong ? 'application-cell long' : 'application-cell';
      if (index > 0 || key === null) return <span class={classes}>{value}</span>;
      const open = (): void => openDialog(<RowDialog listing={listing} rowKey={key} />);
      return (
        <button type="button" class={`link ${classes}`} aria-haspopup="dialog" onClick={open}>
          {value}
        </button>
      );
    },
  }));
  const actions = table.actions.filter(({ on, scope }) => on === 'row' && can(scope));
  if (actions.length > 0) {
    columns.push({
      title: 'Actions',
      kind: 'actions',
      render: (row) =>
        actions
          .filter(({ id }) => row.actions.includes(id))
          .map((action) => (
            <PageActionButton key={action.id} listing={listing} action={action} row={row} />
          )),
    });
  }
  const empty =
    view.search === '' ? (
      <Empty title="Nothing here yet">Entries appear as soon as the application has them.</Empty>
    ) : (
      <Empty icon={SearchX} title="No matches">
        Try a shorter search.
      </Empty>
    );
  return (
    <Table
      label={table.title}
      columns={columns}
      rows={table.rows}
      rowKey={({ key }, index) => key ?? index}
      empty={empty}
    />
  );
}

function Pager(props: {
  readonly listing: Listing;
  readonly onChange: (offset: number) => void;
}): JSX.Element | null {
  const { offset, limit, total, rows } = props.listing.table;
  if (offset === 0 && total <= limit) return null;
  return (
    <div class="panel-footer">
      <span class="muted" role="status">
        {formatNumber(offset + 1)}–{formatNumber(offset + rows.length)} of {formatNumber(total)}
      </span>
      <div class="actions">
        <Button
          small
          disabled={offset === 0}
          onClick={() => props.onChange(Math.max(0, offset - limit))}
        >
          Previous
        </Button>
        <Button
          small
          disabled={offset + limit >= total}
          onClick={() => props.onChange(offset + limit)}
        >
          Next
        </Button>
      </div>
    </div>
  );
}
