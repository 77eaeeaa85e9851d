/** Sends requests to the member that served the page. It never retries one. */
import { signal as createSignal } from '@preact/signals';
import { withCommandName } from '../branding.js';
import { stored } from './storage.js';

const READ_TIMEOUT_MS = 10_000;
const CHANGE_TIMEOUT_MS = 60_000;
/** For a change that runs the application's code. The member continues for as long as the page waits. */
export const APPLICATION_TIMEOUT_MS = 60 * 60_000;

const OUTAGE = 'The database is unavailable on this member.';
const DATABASE_REASONS = new Set(['NO_LEADER', 'DATABASE_STARTING', 'UPGRADE_IN_PROGRESS']);

/** Whether the serving member's last test query failed. The shell keeps it current. */
export const isDatabaseDown = createSignal(false);

/** A type of the protocol as it arrives in JSON, with times as strings. */
export type Json<T> = unknown extends T
  ? T
  : T extends Date
    ? string
    : { readonly [Key in keyof T]: Json<T[Key]> };

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

export interface RequestOptions {
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  /** Covers the response's body too. Default: 10 s for GET, and 60 s otherwise. */
  readonly timeoutMs?: number;
}

export class ApiError extends Error {
  readonly #wasDatabaseDown = isDatabaseDown.peek();

  /**
   * @param status the HTTP status, or 0 if the member did not respond
   * @param reason the framework's reason, such as `OUTCOME_UNKNOWN`
   * @param field the name of the form's field that has caused the error
   */
  constructor(
    message: string,
    readonly status: number,
    readonly reason: string | undefined = undefined,
    readonly field: string | undefined = undefined,
  ) {
    super(message);
  }

  /** Whether the database was unavailable. A timeout does not say so itself, and may precede the failed test query. */
  get isDatabaseUnavailable(): boolean {
    if (this.reason !== undefined) return DATABASE_REASONS.has(this.reason);
    const isTransient = this.status === 503 || this instanceof ApiTimeout;
    return isTransient && (this.#wasDatabaseDown || isDatabaseDown.value);
  }

  /** Whether a change may have taken effect although its request failed. */
  get isOutcomeUnknown(): boolean {
    return this.status === 0 || this.reason === 'OUTCOME_UNKNOWN';
  }
}

class ApiTimeout extends ApiError {}

/** An error in a form that the browser finds by itself. */
export function fieldError(field: string, message: string): ApiError {
  return new ApiError(message, 400, undefined, field);
}

/** The session's bearer token. There is none if the application authenticates its own users. */
export const token = stored('token');

/** Builds a path from a template, and percent-encodes the values: path`core/1.0/cluster/${name}`. */
export function path(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw(parts, ...values.map((value) => encodeURIComponent(value)));
}

export function authorizationHeaders(): Record<string, string> {
  const value = token.current.peek();
  return value === undefined ? {} : { Authorization: `Bearer ${value}` };
}

/**
 * Returns the metadata of the response.
 *
 * @param target relative to the page, so that the console works behind a path prefix: `core/1.0/overview`
 * @throws ApiError
 */
export async function request<T>(
  method: Method,
  target: string,
  { body, signal, timeoutMs }: RequestOptions = {},
): Promise<T> {
  const timeout = AbortSignal.timeout(
    timeoutMs ?? (method === 'GET' ? READ_TIMEOUT_MS : CHANGE_TIMEOUT_MS),
  );
  try {
    const response = await send(target, {
      method,
      signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
      ...(body !== undefined && {
        body: JSON.stringify(body),
        headers: { 'Content-Type': 'application/json' },
      }),
    });
    const { metadata } = (await response.json()) as { metadata: T };
    return metadata;
  } catch (error) {
    if (error instanceof ApiError) throw error;
    signal?.throwIfAborted();
    if (timeout.aborted) throw new ApiTimeout('The member did not respond in time', 0);
    throw new ApiError('The member is unreachable', 0);
  }
}

/**
 * Returns a successful response with its body unread, for streams and files. The caller sets the timeout.
 *
 * @throws ApiError for an error response, and the errors of `fetch`
 */
export async function send(
  target: string,
  init: RequestInit & { readonly signal: AbortSignal; readonly headers?: Record<string, string> },
): Promise<Response> {
  const headers = { ...authorizationHeaders(), ...init.headers };
  const response = await fetch(target, { ...init, headers, cache: 'no-store' });
  if (response.ok) return response;
  const reason = response.headers.get('X-Microcluster-Reason');
  throw errorOfResponse(response.status, await response.text(), reason);
}

/** A response without the envelope comes from a proxy, so the member counts as not having responded, unless the proxy wants a login. */
export function errorOfResponse(status: number, body: string, reason: string | null): ApiError {
  try {
    const { error, metadata } = JSON.parse(body) as {
      error?: unknown;
      metadata?: { field?: string } | null;
    };
    if (typeof error === 'string')
      return new ApiError(error, status, reason ?? undefined, metadata?.field);
  } catch {
    // Handled below.
  }
  if (status !== 401) return new ApiError(`A proxy responded with HTTP status ${status}`, 0);
  return new ApiError(
    'A proxy in front of the member requires its own login. Its Basic authentication cannot protect the console, because ' +
      'both use the header Authorization. Turn it off for this address, or open a member directly',
    status,
  );
}

export function isDatabaseUnavailable(error: unknown): boolean {
  return error instanceof ApiError && error.isDatabaseUnavailable;
}

/** The text to show for an error. It always includes the error's message, which may say what has been changed. */
export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  const message = withCommandName(text.replace(/`([\w.+-]+ctl [^`]*)`/g, '“$1”'));
  const sentence = /[.!?]$/.test(message) ? message : `${message}.`;
  return isDatabaseUnavailable(error) ? `${OUTAGE} ${sentence}` : sentence;
}

/** The text to show for a failed load. A load changes nothing, so an outage needs no details. */
export function messageOfLoad(error: unknown): string {
  return isDatabaseUnavailable(error) ? OUTAGE : messageOf(error);
}
