/**
 * Fails a statement from inside its SQL, for a value that SQL computed. `RAISE()` works only in triggers, so this uses
 * a malformed JSON path, which SQLite quotes in its error message.
 */
import { type InvalidKind, InvalidValue } from './parameters.js';

const RAISED = /'invalid_(syntax|range|length|time|enum|null)_([\da-f]*)/;

/** @returns an SQL expression that fails the statement when it is evaluated */
export function raiseInvalid({ kind, reason }: InvalidValue): string {
  // In hex, because TypeORM replaces parameter and property names even inside string literals.
  return `json_extract('0', 'invalid_${kind}_${Buffer.from(reason).toString('hex')}')`;
}

/** @returns undefined unless the error message comes from an expression of `raiseInvalid()` */
export function raisedInvalid(message: string): InvalidValue | undefined {
  const [, kind, reason = ''] = RAISED.exec(message) ?? [];
  if (kind === undefined) return undefined;
  return new InvalidValue(Buffer.from(reason, 'hex').toString(), kind as InvalidKind);
}
