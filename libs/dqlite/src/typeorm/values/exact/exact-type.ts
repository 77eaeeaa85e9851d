/**
 * The checks of numbers and dates for a data source without `portedFrom`. They round nothing, and change no result of a
 * read. They only keep a value from being stored or compared as another value.
 */
import type { InvalidValue } from '../parameters.js';
import type { ValueType } from '../value-type.js';

/** A table can have several forms of one value, because SQL also writes it: `CURRENT_TIMESTAMP` omits the milliseconds. */
export interface ExactType extends ValueType {
  /** The bound for `<` and `>=`, which no form of the operand precedes. */
  lowest(value: unknown): unknown;
  /** The bound for `>` and `<=`, which no form of the operand follows. */
  highest(value: unknown): unknown;
  /**
   * The method exists if other values can lie between `lowest()` and `highest()`. It returns a bound without them, which
   * is valid if no row lies between `edge` and the wide bound.
   */
  tighten?(value: unknown, isUpper: boolean): { readonly tight: unknown; readonly edge: unknown };
  /** SQL that tests for a form whose meaning only the column's transformer knows. Two such values are compared as they are. */
  isOpaqueSql?(value: string): string;
  /** The forms of an operand that an equality looks up. The method is missing if there is only one. */
  forms?(value: unknown): unknown[];
  /** The method exists if a day has too many forms to list. It returns the day if the operand means all of it. */
  wholeDay?(value: unknown): unknown;
  /** SQL that converts any stored form to the one that `operand()` returns. */
  normalizedSql?(stored: string): string;
  /** SQL for `previous + step` or `previous - step`, whose result as a float is `computed`. `amount` is the unconverted step. */
  readonly sumSql?: string;
  /** Rejects a string in the application's SQL that a parameter could have as its value. */
  checkLiteral?(text: string): InvalidValue | undefined;
  /** Keeps or rejects a string in an INSERT, if `encode()` would drop a part of it. */
  preserveLiteral?(text: string): string | InvalidValue | undefined;
  /** Rejects an operand of a find option that a fragment accepts. */
  checkOption?(value: unknown): InvalidValue | undefined;
}

/** The types that the statement's pass derives for computed numbers are those of `portedFrom`, and do not apply. */
export function isExact(type: ValueType | undefined): type is ExactType {
  return type !== undefined && 'lowest' in type;
}
