/** Converts the operands of a find operator. */
import { FindOperator, In, Raw } from 'typeorm';
import { type ExactType, isExact } from './exact-type.js';
import { codecOf, encodeOperand } from '../codecs.js';
import type { Subject } from '../value-rules.js';

const SIGNS: Readonly<Record<string, string>> = {
  lessThan: '<',
  lessThanOrEqual: '<=',
  moreThan: '>',
  moreThanOrEqual: '>=',
  between: 'BETWEEN',
};

export function convertOperator(
  operator: FindOperator<unknown>,
  { path, found, bind }: Subject,
): FindOperator<unknown> {
  const { type, value, useParameter, multipleParameters } = operator;
  // Only these operators have values of the column as their operands.
  if (!SIGNS[type] && !/^(?:equal|not|in)$/.test(type)) return operator;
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
  const sign = SIGNS[type];
  // `ExactWalker` cannot know the declared type of a virtual column's subquery.
  const isVirtualTime = path.startsWith('(') && column.declaration.type === 'datetime';
  if (sign && isVirtualTime && given.every((it) => it instanceof Date || typeof it === 'string')) {
    const bounds = given.map((it) => bind(column.checkOption?.(it) ?? column.operand(it, false)));
    const normalized = `(SELECT ${column.normalizedSql?.('computed')} FROM (SELECT ${path} AS computed))`;
    return Raw(() => `${normalized} ${sign} ${bounds.join(' AND ')}`);
  }
  if (!sign && given.some((it) => column.wholeDay?.(it))) {
    // `ExactWalker` converts a list parameter like that of a fragment.
    const list = bind(given).replace(':', ':...');
    return Raw(() => `${path} ${type === 'not' ? 'NOT ' : ''}IN (${list})`);
  }
  const operands = given.flatMap((it, at) => {
    if (it === null || it === undefined) return [it];
    const invalid = column.checkOption?.(it);
    if (invalid) return [invalid];
    if (!sign) return column.forms?.(it) ?? [withType(column.operand(it, false), it)];
    // `ExactWalker` rewrites the comparison, once for each statement.
    if (column.tighten) return [it];
    const isLowest = sign === 'BETWEEN' ? at === 0 : sign === '<' || sign === '>=';
    return [withType(isLowest ? column.lowest(it) : column.highest(it), it)];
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
