/**
 * The checks of numbers and dates for a data source without `portedFrom`. They round nothing, and change no result of a
 * read. They only keep a value from being stored or compared as another value.
 */
import type { ValueType } from '../value-type.js';

/** A table can have several forms of one value, because SQL also writes it: `CURRENT_TIMESTAMP` omits the milliseconds. */
export interface ExactType extends ValueType {
  /** The bound for `<` and `>=`, which no form of the operand precedes. */
  lowest(value: unknown): unknown;
  /** The bound for `>` and `<=`, which no form of the operand follows. */
  highest(value: unknown): unknown;
  /** The forms of an operand that an equality looks up. The method is missing if there is only one. */
  forms?(value: unknown): unknown[];
  /** SQL that converts any stored form to the one that `operand()` returns. */
  normalizedSql?(stored: string): string;
  /** SQL for `previous + step` or `previous - step`, whose result as a float is `computed`. `amount` is the unconverted step. */
  readonly sumSql?: string;
  /** Converts a string in the application's SQL to the value that it means there. */
  literal?(text: string): unknown;
  /** Whether a find option converts its operand as a write does. */
  readonly preparesOperands?: boolean;
}

/** The types that the statement's pass derives for computed numbers are those of `portedFrom`, and do not apply. */
export function isExact(type: ValueType | undefined): type is ExactType {
  return type !== undefined && 'lowest' in type;
}

/** Whether other values lie between the bounds of an operand. ISO text sorts after all other times of its day. */
export function hasWideBounds({ declaration }: ExactType): boolean {
  return declaration.type === 'datetime';
}
