/**
 * The checks of numbers and dates for a data source without `portedFrom`. They round nothing, and change no result of a
 * read. They only keep a value from being stored or compared as another value.
 */
import type { ValueType } from '../ported/value-type.js';

/**
 * A table can have several forms of one value, because SQL also writes it: `CURRENT_TIMESTAMP` omits the milliseconds.
 * `operand()` returns the form that sorts last.
 */
export interface ExactType extends ValueType {
  /** The form of an operand that sorts first. */
  lowest(value: unknown): unknown;
  /** All forms of an operand. The method is missing if there is only one. */
  forms?(value: unknown): unknown[];
  /** SQL for `previous + step` or `previous - step`, whose result as a float is `computed`. */
  readonly sumSql?: string;
  /** Converts a string in the application's SQL to the value that it means there. */
  literal?(text: string): unknown;
  /** Whether a find option converts its operand as a write does. */
  readonly preparesOperands?: boolean;
}

/** The types that the statement's pass derives for computed values are those of `portedFrom`, and do not apply. */
export function isExact(type: ValueType | undefined): type is ExactType {
  return type !== undefined && 'lowest' in type;
}
