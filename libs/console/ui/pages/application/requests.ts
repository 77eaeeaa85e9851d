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

/** Rows, and the place where the member looks for them first. */
export interface Listing {
  readonly table: PageTable;
  readonly view: URLSearchParams;
}

export function loadDetails(
  { table, view }: Listing,
  key: string,
  signal: AbortSignal,
): Promise<RowDetails> {
  return read(`${pathOf(table.id)}/details?${withKey(view, key)}`, signal);
}

export function loadPrefilledValues(
  { table, view }: Listing,
  action: string,
  key: string,
  signal: AbortSignal,
): Promise<PrefilledValues> {
  return read(`${pathOf(table.id)}${path`/actions/${action}`}?${withKey(view, key)}`, signal);
}

export function runAction(
  { table, view }: Listing,
  action: string,
  call: ActionRequest,
): Promise<ActionResult> {
  return request('POST', `${pathOf(table.id)}${path`/actions/${action}`}?${view}`, {
    body: call,
    timeoutMs: APPLICATION_TIMEOUT_MS,
  });
}

function read<T>(target: string, signal: AbortSignal): Promise<T> {
  return request('GET', target, { signal, timeoutMs: READ_TIMEOUT_MS });
}

export function pathOf(id: string): string {
  return path`core/features/console/pages/${id}`;
}

function withKey(view: URLSearchParams, key: string): URLSearchParams {
  return new URLSearchParams([...view].filter(([name]) => name !== 'key').concat([['key', key]]));
}
