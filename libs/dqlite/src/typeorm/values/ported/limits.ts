/** Checks the limits of a query. SQLite reads a negative limit as "all rows", and a negative offset as 0. */
import { DqliteError } from '../../../errors/index.js';
import { InvalidValue } from '../parameters.js';

const REASON = 'a limit or an offset must be a whole number that is not negative';

function isRowCount(value: unknown): boolean {
  const count = Number(value ?? 0);
  return Number.isInteger(count) && count >= 0 && count < 2 ** 63;
}

/** @throws DqliteError `MISUSE` unless each value is valid or missing */
export function requireRowCounts(...values: readonly unknown[]): void {
  const invalid = values.find((it) => !isRowCount(it));
  if (invalid === undefined) return;
  throw new DqliteError('MISUSE', { what: `The row count ${String(invalid)}`, reason: REASON });
}

/** The conversion of a parameter in a fragment's LIMIT or OFFSET. */
export function toRowCount(value: unknown): unknown {
  return isRowCount(value) ? value : new InvalidValue(REASON, 'range');
}
