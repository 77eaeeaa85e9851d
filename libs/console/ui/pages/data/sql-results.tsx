/** The outcome of the editor's last query. */
import type { StatementPreview } from '@microcluster/nest/client';
import { SquareTerminal } from 'lucide-preact';
import type { JSX } from 'preact';
import { ApiError, messageOf } from '../../api/client.js';
import { isDisconnected } from '../../api/session.js';
import { ActionError, NO_RESPONSE } from '../../components/action.js';
import { Command } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loading } from '../../components/states.js';
import { Table } from '../../components/table.js';
import { count, formatMeasurement } from '../../format.js';
import { rowButtonColumn } from './row-button.js';
import { commandOf, type SqlRun } from './run-sql.js';
import { RowValues, valueColumn } from './value.js';

const CHANGES_ROWS = /^(?:INSERT|REPLACE|UPDATE|DELETE|WITH)\b/i;

export function SqlResults({ run }: { readonly run: SqlRun | undefined }): JSX.Element {
  return (
    <Panel title="Results">
      <span class="visually-hidden" role="status">
        {run?.state === 'done' && `Finished: ${run.results.map(summaryOf).join('; ')}`}
      </span>
      {run === undefined ? (
        <Empty icon={SquareTerminal} title="No query yet">
          Separate several statements with semicolons.
        </Empty>
      ) : (
        <Outcome run={run} />
      )}
    </Panel>
  );
}

function Outcome({ run }: { readonly run: SqlRun }): JSX.Element {
  if (run.state === 'running' && !(run.mayWrite && isDisconnected.value)) return <Loading />;
  if (run.state !== 'done') {
    return (
      <div class="padded">
        <Problem run={run} />
      </div>
    );
  }
  return (
    <>
      {run.results.map((result, at) => (
        <Result key={at} label={`Result of statement ${at + 1}`} result={result} />
      ))}
      <div class="padded">
        <Command text={commandOf(run.query)} />
      </div>
    </>
  );
}

function Problem({ run }: { readonly run: SqlRun }): JSX.Element {
  if (run.state === 'unconfirmed') {
    return <Notice>This query writes, and you have not confirmed it. Nothing was changed.</Notice>;
  }
  const error = errorOf(run);
  if (!run.mayWrite) {
    return <Notice tone={run.state === 'failed' ? 'critical' : 'info'}>{messageOf(error)}</Notice>;
  }
  // Only a response of the member says which statements were committed.
  const isLost = error instanceof ApiError && error.status === 0;
  const effect = run.query.transaction
    ? 'Either all statements were committed, or none.'
    : 'Any of the statements may have been committed.';
  return <ActionError error={error} {...(isLost && { effect })} />;
}

function errorOf(run: SqlRun): unknown {
  if (run.state === 'failed') return run.error;
  return run.state === 'running' ? NO_RESPONSE : new ApiError('You canceled the query', 0);
}

function Result(props: { readonly label: string; readonly result: StatementPreview }): JSX.Element {
  const { result } = props;
  const { columns } = result;
  const rows = result.rows.map((values, position) => ({ values, position }));
  const open = rowButtonColumn<(typeof rows)[number]>(
    ({ position }) => position,
    ({ values }, title) => (
      <Dialog title={title} wide>
        <RowValues columns={columns ?? []} values={values} />
      </Dialog>
    ),
  );
  return (
    <div class="sql-result data-grid">
      <div class="sql-summary">
        <code>{result.sql}</code>
        <span class="muted">
          {summaryOf(result)} · {formatMeasurement(result.duration_ms)} ms
        </span>
      </div>
      {columns !== null && (
        <Table
          label={props.label}
          scrolls
          columns={[
            open,
            ...columns.map((name, at) => valueColumn(name, rows, ({ values }) => values[at])),
          ]}
          rows={rows}
          rowKey={({ position }) => position}
          empty={null}
        />
      )}
      {result.truncated && (
        <p class="panel-footer muted">
          The result has more rows than the console shows. Narrow the query, or use the command.
        </p>
      )}
    </div>
  );
}

function summaryOf({ sql, columns, rows, truncated, rows_affected }: StatementPreview): string {
  if (columns === null && !CHANGES_ROWS.test(sql)) return 'Done';
  if (columns === null || rows_affected > 0) return `${count(rows_affected, 'row')} changed`;
  return `${truncated ? 'First ' : ''}${count(rows.length, 'row')}`;
}
