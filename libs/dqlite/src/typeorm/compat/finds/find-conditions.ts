/** Makes the conditions of find options work on PostgreSQL and MySQL column types. */
import { Equal, In, InstanceChecker, type ObjectLiteral, type QueryBuilder, Raw } from 'typeorm';
import { DqliteError } from '../../../errors/index.js';
import { encodeOperand, isArrayColumn, valueTypeOf } from '../../values/codecs.js';
import { rulesOf } from '../../values/value-rules.js';
import { conditionColumn } from './condition-columns.js';

/** The SQL of each array operator, given queries for the elements of the column and of the operand. */
const ARRAY_TESTS: Readonly<Record<string, (column: string, operand: string) => string>> = {
  arrayContains: (column, operand) => `NOT EXISTS (${operand} EXCEPT ${column})`,
  arrayContainedBy: (column, operand) => `NOT EXISTS (${column} EXCEPT ${operand})`,
  arrayOverlap: (column, operand) => `EXISTS (${column} INTERSECT ${operand})`,
};

/**
 * Converts a condition's operands to their stored form, and replaces PostgreSQL's operators. TypeORM calls the query
 * builder again for each operator within `Not()`, `And()` and `Or()`.
 *
 * @param path the property, preceded by its alias in a SELECT
 * @throws DqliteError `MISUSE` for an operator that has no equivalent
 */
export function storedCondition(
  builder: QueryBuilder<ObjectLiteral>,
  path: string,
  condition: unknown,
): unknown {
  if (!InstanceChecker.isFindOperator(condition)) {
    return storedCondition(builder, path, Equal(condition));
  }
  if (condition.child !== undefined) return condition;
  skipTakenParameters(builder);
  const { type } = condition;
  const operand: unknown = condition.value;
  if (type === 'any' && Array.isArray(operand)) return storedCondition(builder, path, In(operand));
  if (type === 'jsonContains') {
    throw unsupported('JsonContains()', path, 'use Raw() with json_extract()');
  }
  const { dataSource } = builder;
  const rules = rulesOf(dataSource);
  const found = conditionColumn(builder, path);
  const column = found?.column;
  const bind = (value: unknown): string => builder['createParameter'](value);
  const test = ARRAY_TESTS[type];
  if (test !== undefined) {
    if (column === undefined || !isArrayColumn(column)) {
      throw unsupported('An array operator', path, "it needs a column with 'array: true'");
    }
    const element = rules.arrayElementSql;
    const array = valueTypeOf(column)?.operand(operand, false) ?? encodeOperand(operand, column);
    const sql = test(elementsOf(path, element), elementsOf(bind(array), element));
    return Raw(() => `(CASE WHEN ${path} IS NOT NULL THEN ${sql} END)`);
  }
  // For a virtual column, nestjs-paginate passes a name without an alias, and then replaces the condition's operands.
  if (builder.expressionMap.aliasNamePrefixingEnabled && !/[.(]/.test(path)) return condition;
  return rules.convertOperator(condition, { dataSource, path, found, bind });
}

/**
 * PostgreSQL searches all dimensions of an array. The inner SELECT keeps a column named `value` or `key` from being read
 * as a column of `json_tree`.
 */
function elementsOf(array: string, element: string): string {
  return `SELECT ${element} FROM (SELECT ${array} AS "json") "array", json_tree("array"."json") "each" WHERE "each"."type" != 'array'`;
}

function unsupported(operator: string, path: string, advice: string): DqliteError {
  return new DqliteError('MISUSE', {
    what: `${operator} on ${path}`,
    reason: `SQLite cannot evaluate it; ${advice}`,
  });
}

/**
 * TypeORM gives a parameter the first free number. The builder of each `Brackets` starts that search at zero, and
 * `whereInIds()` has one such builder for each composite key. Thousands of keys would therefore take minutes. This lets
 * a nested builder start at the outermost builder's first free number. Its parameters keep their names.
 */
function skipTakenParameters(builder: QueryBuilder<ObjectLiteral>): void {
  let outermost = builder;
  while (outermost['parentQueryBuilder']) outermost = outermost['parentQueryBuilder'];
  if (outermost === builder) return;
  while (outermost.hasParameter(`orm_param_${outermost['parameterIndex']}`))
    outermost['parameterIndex'] += 1;
  builder['parameterIndex'] = Math.max(builder['parameterIndex'], outermost['parameterIndex']);
}
