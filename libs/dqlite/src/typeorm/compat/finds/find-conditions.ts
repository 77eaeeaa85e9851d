/** Makes the conditions of find options work on PostgreSQL and MySQL column types. */
import {
  Equal,
  FindOperator,
  In,
  InstanceChecker,
  type ObjectLiteral,
  type QueryBuilder,
  Raw,
} from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DqliteError } from '../../../errors/index.js';
import type { Codec } from '../../values/mapped-types.js';
import { codecOf, isArrayColumn, valueTypeOf } from '../../values/codecs.js';
import { isExact } from '../../values/exact/exact-type.js';
import { exactOperator } from '../../values/exact/operators.js';
import { portOperator } from '../../values/ported/operators.js';
import { portedFrom } from '../../values/dialect.js';
import { conditionColumn } from './condition-columns.js';
import { skipTakenParameters } from '../parameter-names.js';

/** The operators whose operands are values of the column. */
const COMPARISON = /^(?:equal|not|in|between|(?:less|more)Than(?:OrEqual)?)$/;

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
  const { type, useParameter, multipleParameters } = condition;
  const operand: unknown = condition.value;
  if (type === 'any' && Array.isArray(operand)) return storedCondition(builder, path, In(operand));
  if (type === 'jsonContains') {
    throw unsupported('JsonContains()', path, 'use Raw() with json_extract()');
  }
  const { dataSource } = builder;
  const database = portedFrom(dataSource);
  const found = conditionColumn(builder, path);
  const column = found?.column;
  const codec = column && codecOf(column);
  const bind = (value: unknown): string => builder['createParameter'](value);
  const test = ARRAY_TESTS[type];
  if (test !== undefined) {
    if (column === undefined || !isArrayColumn(column)) {
      throw unsupported('An array operator', path, "it needs a column with 'array: true'");
    }
    // On PostgreSQL, a NULL element equals nothing, like a random blob.
    const element = database ? 'coalesce("each"."atom", randomblob(16))' : '"each"."atom"';
    const array = valueTypeOf(column)?.operand(operand, false) ?? encode(operand, column, codec);
    const sql = test(elementsOf(path, element), elementsOf(bind(array), element));
    return Raw(() => `(CASE WHEN ${path} IS NOT NULL THEN ${sql} END)`);
  }
  // For a virtual column, nestjs-paginate passes a name without an alias, and then replaces the condition's operands.
  if (builder.expressionMap.aliasNamePrefixingEnabled && /^\w+$/.test(path)) return condition;
  if (database !== undefined)
    return portOperator(condition, { dataSource, database, path, found, bind });
  if (!COMPARISON.test(type)) return condition;
  if (isExact(found?.type)) return exactOperator(condition, found.type, path, bind);
  if (codec === undefined) return condition;
  const stored =
    multipleParameters && Array.isArray(operand)
      ? operand.map((value) => encode(value, column, codec))
      : encode(operand, column, codec);
  return new FindOperator(type, stored, useParameter, multipleParameters);
}

function encode(value: unknown, column: ColumnMetadata | undefined, codec?: Codec): unknown {
  if (codec === undefined || value === null || value === undefined) return value;
  // Leave an unknown enum member as it is. It matches no row, as in MySQL, or is an old value that a migration replaces.
  return column?.enum && !column.isArray ? value : codec.encode(value);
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
