/** Converts the operands of a find operator. */
import { FindOperator, In, Raw } from 'typeorm';
import type { ExactType } from './exact-type.js';

/**
 * @param operator a comparison without a nested operator
 * @param bind creates a parameter and returns its placeholder
 * @returns the operator itself if its operands need no conversion
 */
export function exactOperator(
  operator: FindOperator<unknown>,
  column: ExactType,
  path: string,
  bind: (value: unknown) => string,
): FindOperator<unknown> {
  const { type, value, useParameter, multipleParameters } = operator;
  if (multipleParameters && !Array.isArray(value)) return operator;
  const given: unknown[] = multipleParameters && Array.isArray(value) ? value : [value];
  const operands = given.flatMap((it, at) => {
    if (it === null || it === undefined) return [it];
    const operand = column.preparesOperands ? column.prepare?.(it) : it;
    if (/^(?:equal|not|in)$/.test(type))
      return column.forms?.(operand) ?? [column.operand(operand, false)];
    const isLowest =
      type === 'between' ? at === 0 : type === 'lessThan' || type === 'moreThanOrEqual';
    return [isLowest ? column.lowest(operand) : column.operand(operand, false)];
  });
  if (operands.length === given.length) {
    if (operands.every((it, at) => it === given[at])) return operator;
    return new FindOperator(
      type,
      multipleParameters ? operands : operands[0],
      useParameter,
      multipleParameters,
    );
  }
  if (type !== 'not') return In(operands);
  // TypeORM would pass the operands of `Not(In())` to this function again.
  const list = operands.map(bind).join(', ');
  return Raw(() => `${path} NOT IN (${list})`);
}
