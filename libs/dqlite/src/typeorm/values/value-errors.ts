/**
 * Fails a statement from inside its SQL, for a value that SQL computed. `RAISE()` works only in triggers, so this uses
 * a malformed JSON path, which SQLite quotes in its error message.
 */
import { type InvalidKind, InvalidValue } from './parameters.js';
import { DqliteError, type DqliteErrorCode } from '../../errors/index.js';

const RAISED = /'invalid_(syntax|range|length|time|enum|null)_([\da-f]*)/;

/** @returns an SQL expression that fails the statement when it is evaluated */
export function raiseInvalid({ kind, reason }: InvalidValue): string {
  // In hex, because TypeORM replaces parameter and property names even inside string literals.
  return `json_extract('0', 'invalid_${kind}_${Buffer.from(reason).toString('hex')}')`;
}

/** @returns undefined unless the error comes from an expression of `raiseInvalid()` */
export function raisedInvalid({ code, message }: DqliteError): InvalidValue | undefined {
  if (code !== 'SQL') return undefined;
  const [, kind, reason = ''] = RAISED.exec(message) ?? [];
  if (kind === undefined) return undefined;
  return new InvalidValue(Buffer.from(reason, 'hex').toString(), kind as InvalidKind);
}

export function computedValueError(error: DqliteError, { reason }: InvalidValue): DqliteError {
  return copyError(error, 'INVALID_PARAMETER', `A computed value cannot be stored: ${reason}`);
}

/** Copies, because the client may still hold the original, for example as the failure of a transaction. */
export function copyError(error: DqliteError, code: DqliteErrorCode, message: string): DqliteError {
  // The template of CONSTRAINT adds no text.
  return Object.assign(new DqliteError('CONSTRAINT', { reason: message }, error), { code });
}
