/** A page that the application declares with `@ConsolePage()`. */
import type { JSX } from 'preact';
import type {
  PageRow,
  PageSummary,
  PageTable,
  TableColumn,
} from '../../../src/pages/pages.types.js';
import { can } from '../../api/session.js';
import { openDialog } from '../../components/dialog.js';
import type { FilterField } from '../../components/list/filters.js';
import {
  isNarrowed,
  List,
  useList,
  type ListColumn,
  type ListState,
} from '../../components/list/list.js';
import { Page, Panel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import { count } from '../../format.js';
import { CellValue } from './cell-value.js';
import { PageActionButton } from './page-action.js';
import { pathOf, type Listing } from './requests.js';
import { RowDialog } from './row-dialog.js';
import './application.css';

const REFRESH_MS = 5_000;
/** Text with more characters may break within a word. */
const LONG_CELL = 40;

export function ApplicationPage({ page }: { readonly page: PageSummary }): JSX.Element {
  const list = useList<PageTable>(pathOf(page.id), {}, { everyMs: REFRESH_MS });
  const table = list.resource.data;
  const listingOf = (loaded: PageTable): Listing => ({
    table: loaded,
    view: list.query,
  });
  const pageActions = table?.actions
    .filter(({ on }) => on === 'page')
    .map((it) => <PageActionButton key={it.id} listing={listingOf(table)} action={it} />);
  return (
    <Page title={page.title} description={page.description ?? undefined} actions={pageActions}>
      <Panel title={titleOf(list)}>
        <List<PageRow, PageTable>
          label={page.title}
          list={list}
          columns={(loaded) => columnsOf(listingOf(loaded))}
          fields={table?.columns.filter(({ filterable }) => filterable).map(fieldOf) ?? []}
          rowKey={({ key }, index) => key ?? index}
          empty={
            <Empty title="Nothing here yet">
              Entries appear as soon as the application has them.
            </Empty>
          }
          exportPath={`${pathOf(page.id)}/export`}
          fileName={page.id}
        />
      </Panel>
    </Page>
  );
}

function titleOf({ resource, query }: ListState<PageTable>): string {
  if (resource.data === undefined) return 'Entries';
  const { total } = resource.data;
  return isNarrowed(query) ? count(total, 'match', 'matches') : count(total, 'entry', 'entries');
}

function fieldOf({ name, label, type, tones }: TableColumn): FilterField {
  return { name, label, isTime: type === 'time', choices: Object.keys(tones) };
}

function columnsOf(listing: Listing): ListColumn<PageRow>[] {
  const { table } = listing;
  const columns = table.columns.map((column, index): ListColumn<PageRow> => ({
    sortBy: column.sortable ? column.name : undefined,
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
  return columns;
}
