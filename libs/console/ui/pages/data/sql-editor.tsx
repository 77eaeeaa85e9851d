import { Play } from 'lucide-preact';
import type { JSX } from 'preact';
import { isDisconnected } from '../../api/session.js';
import { Button } from '../../components/button.js';
import { closeDialog, Dialog, openDialog } from '../../components/dialog.js';
import { Field } from '../../components/field.js';
import { Panel } from '../../components/panel.js';
import { draft, lastRun, runSql, type Query } from './run-sql.js';
import { SqlResults } from './sql-results.js';

export function SqlEditor(): JSX.Element {
  const query = draft.value;
  const run = lastRun.value;
  const isRunning = run?.state === 'running';
  const isReady = query.sql.trim() !== '' && !isDisconnected.value;
  const start = async (): Promise<void> => {
    if (!isReady || isRunning) return;
    if (await runSql(query, false)) openDialog(<ConfirmWrite query={query} />);
  };
  return (
    <>
      <Panel title="Query" description="A query that writes runs only after you confirm it.">
        <div class="padded stack">
          <textarea
            class="sql-editor mono"
            aria-label="SQL"
            aria-keyshortcuts="Control+Enter Meta+Enter"
            placeholder="SELECT name, type FROM sqlite_master"
            rows={7}
            spellcheck={false}
            autocapitalize="off"
            autocomplete="off"
            value={query.sql}
            onInput={({ currentTarget }) => (draft.value = { ...query, sql: currentTarget.value })}
            onKeyDown={(event) => {
              if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
              event.preventDefault();
              void start();
            }}
          />
          <div class="actions sql-actions">
            <Button
              variant="primary"
              icon={Play}
              busy={isRunning}
              disabled={!isReady && !isRunning}
              onClick={() => void start()}
            >
              Run
            </Button>
            {isRunning ? (
              <Button onClick={run.cancel}>Cancel</Button>
            ) : (
              <span class="muted">Ctrl+Enter</span>
            )}
            <Field label="Run in one transaction">
              <input
                type="checkbox"
                checked={query.transaction}
                onChange={({ currentTarget }) =>
                  (draft.value = { ...query, transaction: currentTarget.checked })
                }
              />
            </Field>
          </div>
        </div>
      </Panel>
      <SqlResults run={run} />
    </>
  );
}

function ConfirmWrite({ query }: { readonly query: Query }): JSX.Element {
  const footer = (
    <>
      <Button onClick={closeDialog}>Cancel</Button>
      <Button type="submit" variant="danger">
        Run and commit
      </Button>
    </>
  );
  const confirm = (): void => {
    closeDialog();
    void runSql(query, true);
  };
  return (
    <Dialog title="Change the database?" footer={footer} onSubmit={confirm}>
      <p>This query writes. Its changes reach all members, and cannot be undone.</p>
      <pre>{query.sql.trim()}</pre>
      <p class="muted">
        {query.transaction
          ? 'If a statement fails, nothing is changed.'
          : 'Each statement commits separately, unless the query has BEGIN and COMMIT.'}
      </p>
    </Dialog>
  );
}
