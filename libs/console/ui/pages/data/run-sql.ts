/** Runs the editor's query. It is first sent as read-only, so the database decides whether it needs a confirmation. */
import type { SqlPreview } from '@microcluster/nest/client';
import { ApiError, request } from '../../api/client.js';
import { microctl } from '../../format.js';
import { sessionEnded, sessionState } from './session-state.js';

/** Longer than the member's own limit of 30 s, whose error is more specific. */
const TIMEOUT_MS = 40_000;

export interface Query {
  readonly sql: string;
  /** Whether all statements run in one transaction. */
  readonly transaction: boolean;
}

export type SqlRun = { readonly query: Query; readonly mayWrite: boolean } & (
  | { readonly state: 'running'; readonly cancel: () => void }
  | ({ readonly state: 'done' } & SqlPreview)
  | { readonly state: 'failed'; readonly error: unknown }
  | { readonly state: 'canceled' | 'unconfirmed' }
);

export const draft = sessionState<Query>({ sql: '', transaction: false });
export const lastRun = sessionState<SqlRun | undefined>(undefined);

/** Sends the query once, and sets {@link lastRun}. @returns whether the query needs a confirmation */
export async function runSql(query: Query, mayWrite: boolean): Promise<boolean> {
  const canceled = new AbortController();
  const ended = sessionEnded();
  const base = { query, mayWrite };
  const parameters = `preview=1&read_only=${Number(!mayWrite)}&transaction=${Number(query.transaction)}`;
  lastRun.value = { ...base, state: 'running', cancel: () => canceled.abort() };
  let run: SqlRun;
  try {
    const { results } = await request<SqlPreview>('POST', `core/control/sql?${parameters}`, {
      body: { query: query.sql },
      signal: AbortSignal.any([canceled.signal, ended]),
      timeoutMs: TIMEOUT_MS,
    });
    run = { ...base, state: 'done', results };
  } catch (error) {
    const writes = error instanceof ApiError && error.reason === 'QUERY_WRITES';
    if (canceled.signal.aborted) run = { ...base, state: 'canceled' };
    else run = writes ? { ...base, state: 'unconfirmed' } : { ...base, state: 'failed', error };
  }
  if (ended.aborted) return false;
  lastRun.value = run;
  return run.state === 'unconfirmed';
}

export function commandOf({ sql, transaction }: Query): string {
  const text = sql.trim();
  // Add `--`, because a leading comment would look like an option.
  const options = [...(transaction ? ['--transaction'] : []), ...(text[0] === '-' ? ['--'] : [])];
  return microctl('sql', ...options, text);
}
