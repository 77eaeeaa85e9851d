/** Converts the operands of a find operator. */
import { FindOperator, In, Raw } from 'typeorm';
import { InvalidValue } from '../parameters.js';
import { type ExactType, hasWideBounds, isExact } from './exact-type.js';
import { codecOf, encodeOperand } from '../codecs.js';
import type { Subject } from '../value-rules.js';

/** The operators whose operands are values of the column. */
const COMPARISON = /^(?:equal|not|in|between|(?:less|more)Than(?:OrEqual)?)$/;

export function convertOperator(
  operator: FindOperator<unknown>,
  { path, found, bind }: Subject,
): FindOperator<unknown> {
  const { type, value, useParameter, multipleParameters } = operator;
  if (!COMPARISON.test(type)) return operator;
  if (isExact(found?.type)) return exactOperator(operator, found.type, path, bind);
  const column = found?.column;
  if (column === undefined || codecOf(column) === undefined) return operator;
  const stored =
    multipleParameters && Array.isArray(value)
      ? value.map((it) => encodeOperand(it, column))
      : encodeOperand(value, column);
  return new FindOperator(type, stored, useParameter, multipleParameters);
}

function exactOperator(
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
    const prepared = column.preparesOperands ? column.prepare?.(it) : it;
    const operand = prepared instanceof InvalidValue ? it : prepared;
    if (/^(?:equal|not|in)$/.test(type))
      return column.forms?.(operand) ?? [withType(column.operand(operand, false), it)];
    // `ExactWalker` rewrites the comparison, once for each statement.
    if (hasWideBounds(column)) return [operand];
    const isLowest =
      type === 'between' ? at === 0 : type === 'lessThan' || type === 'moreThanOrEqual';
    return [withType(isLowest ? column.lowest(operand) : column.highest(operand), it)];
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

/** Applications serialize a builder's parameters as JSON, so a string must not become a bigint. */
function withType(converted: unknown, given: unknown): unknown {
  return typeof converted === 'bigint' && typeof given === 'string' ? `${converted}` : converted;
}
