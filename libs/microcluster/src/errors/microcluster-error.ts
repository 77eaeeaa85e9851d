/** The error class of the framework. It is recognized by a brand, so that it works across copies of the package. */
import {
  MICROCLUSTER_ERRORS,
  type MicroclusterErrorCode,
  type MicroclusterErrorParameters,
} from './catalog.js';
import type { ErrorReason } from './reasons.js';
import { fillTemplate } from './template.js';

const BRAND = Symbol.for('@microcluster/nest/error');

/** Details that extend or override the catalog entry. */
export interface MicroclusterErrorDetails {
  readonly cause?: unknown;
  /** Overrides the catalog's message. */
  readonly message?: string;
  /** Overrides the catalog's HTTP status, for example with the status of a peer's response. */
  readonly status?: number;
  /** The specific problem, which refines a generic code. */
  readonly reason?: ErrorReason | undefined;
}

/**
 * An error of the framework. `code` identifies it, and `status` is the HTTP status of the resulting response.
 *
 * @example
 * throw new MicroclusterError('RECORD_NOT_FOUND', { what: 'CoreTokenRecord' });
 */
export class MicroclusterError<
  C extends MicroclusterErrorCode = MicroclusterErrorCode,
> extends Error {
  readonly code: C;
  readonly status: number;
  /** The specific problem, which refines a generic code. */
  readonly reason: ErrorReason | undefined;

  /**
   * @param code an entry of {@link MICROCLUSTER_ERRORS}
   * @param parameters the values of the placeholders in its template
   * @param details the cause, the reason, and overrides for the message and the status
   */
  constructor(
    code: C,
    parameters: MicroclusterErrorParameters<C>,
    details: MicroclusterErrorDetails = {},
  ) {
    const entry = MICROCLUSTER_ERRORS[code];
    super(
      details.message ?? fillTemplate(entry.template, parameters),
      details.cause === undefined ? undefined : { cause: details.cause },
    );
    this.name = 'MicroclusterError';
    this.code = code;
    this.status = details.status ?? entry.status;
    this.reason = details.reason;
  }

  get [BRAND](): true {
    return true;
  }
}

/** Whether `error` comes from any copy of the framework and, if `codes` are given, has one of them. */
export function isMicroclusterError<C extends MicroclusterErrorCode>(
  error: unknown,
  ...codes: readonly C[]
): error is MicroclusterError<C> {
  if (typeof error !== 'object' || error === null || !(BRAND in error) || !('code' in error)) {
    return false;
  }
  return codes.length === 0 || codes.some((code) => code === error.code);
}

/** The error for invalid input, which a client receives with status 400. */
export function badRequest(reason: string, options?: ErrorOptions): MicroclusterError {
  return new MicroclusterError('BAD_REQUEST', { reason }, options);
}
