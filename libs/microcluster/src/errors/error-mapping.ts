/** Maps any thrown error to the status, message and code of a response. */
import { STATUS_CODES } from 'node:http';
import { HttpException } from '@nestjs/common';
import { MICROCLUSTER_ERRORS } from './catalog.js';
import { causesOf, errorMessage, stringProperty } from './causes.js';
import { isClientError } from './client-error.js';
import { attributedField } from './field-error.js';
import { findReason } from './hints.js';
import { isMicroclusterError } from './microcluster-error.js';

/** An error as a client sees it. */
export interface ErrorReport {
  /** HTTP status, 400 to 599. */
  readonly status: number;
  /** The message for the client. */
  readonly text: string;
  /** The machine-readable code, if the error has one. */
  readonly code?: string;
  /** One of `ERROR_REASONS`, which refines a generic code. */
  readonly reason?: string;
  /** The field of a form that has caused the error, if the error names one. */
  readonly field?: string;
  /** Whether the error is unexpected. Such an error is logged with its stack. */
  readonly isDefect: boolean;
}

/** Replaces the message of a programming error, which would mean nothing to a client. */
export const DEFECT_TEXT = 'Internal server error; see the log of this member for details';

/** The brand of `@microcluster/dqlite` errors, which is the same in every copy of that package. */
const DQLITE_BRAND = Symbol.for('@microcluster/dqlite/error');

const UNKNOWN = 'OUTCOME_UNKNOWN';
const MAY_HAVE_WRITTEN = new Set<string | undefined>(['unknown', 'committed']);
const LEADER_CHANGES = new Set(['NOT_LEADER', 'LEADERSHIP_LOST', 'CONNECTION_LOST']);

/** Errors that only a programmer can act on. */
const PROGRAMMING_ERRORS = new Set(['TypeError', 'ReferenceError', 'RangeError', 'SyntaxError']);

/**
 * Describes `error` for a client (errors.md, "What becomes of an error").
 *
 * The first error in the cause chain that has a status determines the status. The message comes from the outermost
 * error, because it includes the messages of its causes. An error without a status is unexpected: it becomes a 500 with
 * its message, or with a generic message if it is a programming error. The stack is never included. An unknown outcome
 * overrides the status and code of any error that wraps it.
 */
export function describeError(error: unknown): ErrorReport {
  if (hasUnknownOutcome(error)) {
    return { status: 500, text: textOf(error), code: UNKNOWN, reason: UNKNOWN, isDefect: false };
  }
  for (const cause of causesOf(error)) {
    const known = classify(cause);
    if (known === undefined) continue;
    return {
      ...known,
      text: withoutDriverHint(cause === error ? known.text : textOf(error), error),
      ...reasonOf(error),
      ...fieldOf(error),
      isDefect: false,
    };
  }
  const hasUsefulMessage = error instanceof Error && !PROGRAMMING_ERRORS.has(error.name);
  return { status: 500, text: hasUsefulMessage ? error.message : DEFECT_TEXT, isDefect: true };
}

/** Removes advice such as "send it to the leader", which only a caller of the driver can follow. It ends the error's message. */
function withoutDriverHint(text: string, error: unknown): string {
  const cause = databaseCauseOf(error);
  if (cause === undefined || !LEADER_CHANGES.has(codeOf(cause))) return text;
  return text.replace(cause.message, (message) => message.replace(/; [^;]*$/, ''));
}

function codeOf(databaseError: Error): string {
  return stringProperty(databaseError, 'dqliteCode') ?? stringProperty(databaseError, 'code') ?? '';
}

/** The HTTP status for `error`. It is 500 for an unexpected error. */
export function statusOf(error: unknown): number {
  return describeError(error).status;
}

/** The message that a client gets for `error`. It never includes a stack. */
export function messageOf(error: unknown): string {
  return describeError(error).text;
}

/**
 * The outermost database error or client error decides. Its causes are ignored, because the database client keeps an
 * unknown outcome as the cause even after it has verified that nothing was committed. An error after a commit interrupts the request,
 * so the request as a whole has an unknown outcome too.
 */
function hasUnknownOutcome(error: unknown): boolean {
  for (const cause of causesOf(error)) {
    if (isDatabaseError(cause)) return MAY_HAVE_WRITTEN.has(stringProperty(cause, 'outcome'));
    if (isClientError(cause)) return cause.reason === UNKNOWN;
  }
  return false;
}

/** The outermost reason, which may come from a peer that this member called. */
function reasonOf(error: unknown): { readonly reason?: string } {
  for (const cause of causesOf(error)) {
    if (isMicroclusterError(cause) || isClientError(cause)) {
      const { reason } = cause;
      if (reason === undefined) continue;
      return isClientError(cause) && findReason(reason)?.isLocal === true ? {} : { reason };
    } else if (isDatabaseError(cause) && stringProperty(cause, 'code') === 'NO_LEADER') {
      return { reason: 'NO_LEADER' };
    }
  }
  return {};
}

function fieldOf(error: unknown): { readonly field?: string } {
  const field =
    error instanceof HttpException ? stringProperty(error, 'field') : attributedField(error);
  return field === undefined ? {} : { field };
}

type KnownError = Pick<ErrorReport, 'status' | 'text' | 'code'>;

function classify(error: unknown): KnownError | undefined {
  if (isMicroclusterError(error)) {
    return { status: error.status, text: error.message, code: error.code };
  }
  if (isDatabaseError(error)) {
    const code = codeOf(error);
    // Give an API client the status of the daemon, because the data source's message is meant for developers.
    const text = code === 'NOT_OPEN' ? whyNotOpen(error) : error.message;
    return { status: dqliteStatus(error, code), text, code };
  }
  if (error instanceof HttpException) {
    const code = stringProperty(error, 'errorCode');
    return {
      status: error.getStatus(),
      text: httpExceptionText(error),
      ...(code !== undefined && { code }),
    };
  }
  if (!(error instanceof Error)) return undefined;
  return classifyByShape(error);
}

/** The status of the daemon, if the data source attached it as the cause. */
function whyNotOpen({ cause }: Error): string {
  return isMicroclusterError(cause) ? cause.message : MICROCLUSTER_ERRORS.NOT_INITIALISED.template;
}

/** Whether the database driver threw `error`. */
export function isDatabaseError(error: unknown): error is Error {
  return error instanceof Error && DQLITE_BRAND in error;
}

/** The outermost error of the database driver among `error` and its causes. */
export function databaseCauseOf(error: unknown): Error | undefined {
  return [...causesOf(error)].find(isDatabaseError);
}

/** Recognizes library errors by name or code, because their classes may come from another copy of the library. */
function classifyByShape(error: Error): KnownError | undefined {
  switch (error.name) {
    case 'EntityNotFoundError':
      return { status: 404, text: textOf(error), code: 'RECORD_NOT_FOUND' };
    case 'AbortError':
    case 'TimeoutError':
      return { status: 503, text: textOf(error), code: 'TIMEOUT' };
    case 'InvalidValueError':
      return { status: 400, text: textOf(error), code: 'BAD_REQUEST' };
    default:
  }
  const code = stringProperty(error, 'code');
  if (code === 'ENOENT') return { status: 404, text: 'Not Found', code };
  if (code === 'EACCES' || code === 'EPERM') return { status: 403, text: 'Forbidden', code };
  if (isUniqueViolation(error)) return { status: 409, text: textOf(error), code: 'CONFLICT' };
  const status = numberProperty(error, 'status') ?? numberProperty(error, 'statusCode');
  if (status !== undefined && Number.isInteger(status) && status >= 400 && status < 600) {
    return { status, text: textOf(error), ...(code !== undefined && { code }) };
  }
  return undefined;
}

/** SQLite's extended result codes of unique and primary key violations. */
const UNIQUE_CODES = new Set([1555, 2067]);

function dqliteStatus(error: Error, code: string): number {
  switch (code) {
    case 'NO_LEADER':
    case 'NOT_LEADER':
    case 'LEADERSHIP_LOST':
    case 'CONNECTION_LOST':
    case 'NOT_OPEN':
    case 'CLOSED':
    case 'BUSY':
    case 'BUSY_SNAPSHOT':
    case 'LOCAL_READ_ABORTED':
    case 'READ_NOT_RETRIED':
    case 'READS_UNCONFIRMED':
    case 'SNAPSHOT_TOO_OLD':
    case 'TIMEOUT':
    case 'ABORTED':
      return 503;
    case 'DISK_FULL':
      return 507;
    case 'CONSTRAINT':
      return isUniqueViolation(error) ? 409 : 400;
    case 'UNEXPECTED_ROW_COUNT':
      return 409;
    case 'STATEMENT_REFUSED':
    case 'INVALID_PARAMETER':
      return 400;
    default:
      return 500;
  }
}

function isUniqueViolation(error: Error): boolean {
  const code = numberProperty(error, 'sqliteCode') ?? numberProperty(error, 'errno');
  if (code !== undefined && UNIQUE_CODES.has(code)) return true;
  return /\bUNIQUE constraint failed\b/.test(error.message);
}

/** The response of an `HttpException` is a string, or an object whose `message` is a string or an array of strings. */
function httpExceptionText(error: HttpException): string {
  const response = error.getResponse();
  if (typeof response === 'string') return response;
  if (response instanceof Error) return STATUS_CODES[error.getStatus()] ?? 'Error';
  return messageOfBody(response) ?? error.message;
}

/** Extracts the message from a Nest-style error body: `message` (a string or an array) or `error`. */
export function messageOfBody(body: unknown): string | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  const message = 'message' in body ? body.message : undefined;
  if (typeof message === 'string' && message !== '') return message;
  if (Array.isArray(message) && message.length > 0) {
    return message
      .map((part) => (typeof part === 'string' ? part : JSON.stringify(part)))
      .join('; ');
  }
  return 'error' in body && typeof body.error === 'string' ? body.error : undefined;
}

/** TypeORM prefixes the message with the driver error's class name, so use the driver's own message. */
function textOf(error: unknown): string {
  const own: unknown =
    typeof error === 'object' && error !== null && 'driverError' in error
      ? error.driverError
      : undefined;
  if (own instanceof Error) return own.message;
  return errorMessage(error);
}

function numberProperty(error: object, name: string): number | undefined {
  const value: unknown = Reflect.get(error, name);
  return typeof value === 'number' ? value : undefined;
}
