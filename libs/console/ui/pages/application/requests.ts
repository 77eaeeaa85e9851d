/** The requests of an application's page. */
import type {
  ActionRequest,
  ActionResult,
  PageTable,
  PrefilledValues,
  RowDetails,
} from '../../../src/pages/pages.types.js';
import { APPLICATION_TIMEOUT_MS, path, request } from '../../api/client.js';

/** It outlasts the member's timeout, whose message is more specific. */
const READ_TIMEOUT_MS = 15_000;

export interface View {
  readonly search: string;
  readonly offset: number;
}

/** Rows, and the view in which the member finds them again. */
export interface Listing {
  readonly table: PageTable;
  readonly view: View;
}

/** Loads the last page instead if rows were deleted, and `view` is now past the end. */
export async function loadListing(id: string, view: View, signal: AbortSignal): Promise<Listing> {
  const table = await read<PageTable>(`${pathOf(id)}?${queryOf(view)}`, signal);
  const last = Math.max(0, Math.ceil(table.total / table.limit) - 1) * table.limit;
  return view.offset > last ? loadListing(id, { ...view, offset: last }, signal) : { table, view };
}

export function loadDetails(
  { table, view }: Listing,
  key: string,
  signal: AbortSignal,
): Promise<RowDetails> {
  return read(`${pathOf(table.id)}/details?${queryOf(view, { key })}`, signal);
}

export function loadPrefilledValues(
  { table, view }: Listing,
  action: string,
  key: string,
  signal: AbortSignal,
): Promise<PrefilledValues> {
  return read(`${pathOf(table.id)}${path`/actions/${action}`}?${queryOf(view, { key })}`, signal);
}

export function runAction(
  { table, view }: Listing,
  action: string,
  call: Pick<ActionRequest, 'key' | 'input'>,
): Promise<ActionResult> {
  return request('POST', pathOf(table.id) + path`/actions/${action}`, {
    body: { ...view, ...call } satisfies ActionRequest,
    timeoutMs: APPLICATION_TIMEOUT_MS,
  });
}

function read<T>(target: string, signal: AbortSignal): Promise<T> {
  return request('GET', target, { signal, timeoutMs: READ_TIMEOUT_MS });
}

function pathOf(id: string): string {
  return path`core/features/console/pages/${id}`;
}

function queryOf({ search, offset }: View, others: Record<string, string> = {}): URLSearchParams {
  return new URLSearchParams({ search, offset: String(offset), ...others });
}
