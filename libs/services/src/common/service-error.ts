/** The errors of all services. */
import { inspect } from 'node:util';
import { HttpException } from '@nestjs/common';

const STATUSES = {
  /** An argument or an option is invalid, or data cannot be serialized. */
  INVALID_ARGUMENT: 400,
  /** The job, lock or file does not exist. */
  NOT_FOUND: 404,
  /** The stream of an upload has delivered no data for `idleTimeoutMs`. */
  UPLOAD_TIMEOUT: 408,
  /** The current state does not allow the operation. */
  CONFLICT: 409,
  /** Another holder kept the lock for longer than `waitMs`. */
  LOCK_TIMEOUT: 409,
  /** Job data or a file exceeds its size limit. */
  TOO_LARGE: 413,
  /** The application uses a service in a way that cannot work. */
  MISUSE: 500,
  /** The lease has expired or was broken, so another member may be doing the work. */
  LEASE_LOST: 503,
  /** The member is shutting down. */
  SHUTTING_DOWN: 503,
  /** A job has exceeded its `timeoutMs`. */
  JOB_TIMEOUT: 504,
  /** The file store has reached `maxTotalBytes`. */
  STORAGE_FULL: 507,
} as const;

export type ServiceErrorCode = keyof typeof STATUSES;

/** An `HttpException`, so a controller that does not catch it responds with a fitting status. */
export class ServiceError extends HttpException {
  constructor(
    readonly code: ServiceErrorCode,
    message: string,
    cause?: unknown,
  ) {
    // The framework copies `errorCode` from the body to the header `X-Microcluster-Error`.
    super({ statusCode: STATUSES[code], code, errorCode: code, message }, STATUSES[code], {
      cause,
    });
  }
}

/** Whether `error` is a {@link ServiceError}, with one of `codes` if any are given. */
export function isServiceError(
  error: unknown,
  ...codes: ServiceErrorCode[]
): error is ServiceError {
  return error instanceof ServiceError && (codes.length === 0 || codes.includes(error.code));
}

const MAX_DESCRIPTION_LENGTH = 1_000;

/** A short description of anything that was thrown, for a log line or a history row. */
export function describeFailure(error: unknown): string {
  const text = error instanceof Error ? String(error.message || error.name) : inspect(error);
  return storableText(text, MAX_DESCRIPTION_LENGTH);
}

/** Truncates `text`, and replaces the characters that SQLite cannot store. */
export function storableText(text: string, maxLength: number): string {
  return text.slice(0, maxLength).replaceAll(/[\0\p{Cs}]/gu, '\uFFFD');
}

export function stackOf(error: unknown): string | undefined {
  return error instanceof Error && typeof error.stack === 'string' ? error.stack : undefined;
}
