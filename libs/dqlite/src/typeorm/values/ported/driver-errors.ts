/** Gives an error the code and the fields that it would have from the pg or mysql2 driver. */
import type { QueryRunner } from 'typeorm';
import { DqliteError } from '../../../errors/index.js';
import { parameterizedSql } from '../../compat/display-sql.js';
import { InvalidValue } from '../parameters.js';
import type { Query } from '../value-rules.js';
import type { PortedFrom } from '../value-type.js';
import { NOT_TRANSLATED } from './untranslated.js';
import { computedValueError, copyError, raisedInvalid } from '../value-errors.js';
import { mayBeTemporary, type Violation, violationOf } from './violations.js';
import { parseWrite, type Write } from './written-values.js';

type Codes = readonly [postgres: string, mysql: string, errno: number, sqlState: string];

const CODES: Readonly<Record<Violation['kind'], Codes>> = {
  unique: ['23505', 'ER_DUP_ENTRY', 1062, '23000'],
  missingParent: ['23503', 'ER_NO_REFERENCED_ROW_2', 1452, '23000'],
  referenced: ['23503', 'ER_ROW_IS_REFERENCED_2', 1451, '23000'],
  null: ['23502', 'ER_BAD_NULL_ERROR', 1048, '23000'],
  omitted: ['23502', 'ER_NO_DEFAULT_FOR_FIELD', 1364, 'HY000'],
  check: ['23514', 'ER_CHECK_CONSTRAINT_VIOLATED', 3819, 'HY000'],
  upsertedTwice: ['21000', 'ER_DUP_ENTRY', 1062, '23000'],
  clearedParent: ['0A000', 'ER_TRUNCATE_ILLEGAL_FK', 1701, '42000'],
  syntax: ['22P02', 'ER_TRUNCATED_WRONG_VALUE_FOR_FIELD', 1366, 'HY000'],
  range: ['22003', 'ER_WARN_DATA_OUT_OF_RANGE', 1264, '22003'],
  length: ['22001', 'ER_DATA_TOO_LONG', 1406, '22001'],
  time: ['22007', 'ER_TRUNCATED_WRONG_VALUE', 1292, '22007'],
  enum: ['22P02', 'WARN_DATA_TRUNCATED', 1265, '01000'],
};

/** Replaces an unknown name or value in a text, so that the patterns of applications still match. */
const UNKNOWN = '?';

/** What SQLite and the data source report for the syntax, the functions and the array parameters of another dialect. */
const OTHER_DIALECT =
  /syntax error|unrecognized token|no such (?:function|collation|table: \w+\.|column: [A-Z_]{3,}\b)|wrong number of arguments|takes \d+ parameters|convert it first/;

const SQLITE_CONSTRAINT_NOTNULL = 1299;

/** @returns `error` itself if it means the same in every database */
export function toDriverError(
  error: DqliteError,
  from: PortedFrom,
  runner: QueryRunner,
  query: Query,
): Error {
  const { code, message } = error;
  const raised = raisedInvalid(error);
  if (code === 'CONSTRAINT') return toViolationError(error, from, runner, query);
  if (raised?.kind === 'null') {
    const reason = `NOT NULL constraint failed: ${raised.reason}`;
    const notNull = Object.assign(copyError(error, 'CONSTRAINT', reason), {
      sqliteCode: SQLITE_CONSTRAINT_NOTNULL,
    });
    return toViolationError(notNull, from, runner, query);
  }
  if (raised !== undefined)
    return withDriverFields(computedValueError(error, raised), from, raised);
  const text = OTHER_DIALECT.test(message) ? `${message}. ${NOT_TRANSLATED}` : message;
  if (code !== 'INVALID_PARAMETER') return text === message ? error : copyError(error, code, text);
  const invalid = parameterizedSql(...query).values.find((it) => it instanceof InvalidValue);
  const kind = invalid && message.endsWith(invalid.reason) ? invalid.kind : 'syntax';
  return withDriverFields(copyError(error, code, text), from, { kind });
}

function toViolationError(
  error: DqliteError,
  from: PortedFrom,
  { dataSource, isTransactionActive }: QueryRunner,
  [sql, parameters]: Query,
): Error {
  const { code, message, statementIndex } = error;
  const write = parseWrite(sql, parameters);
  const isBuilt = parameterizedSql(sql, parameters).values !== parameters;
  const violation = violationOf(message, dataSource, write, isBuilt);
  if (violation === undefined) return error;
  const isInTransaction = isTransactionActive || statementIndex !== undefined;
  if (from === 'postgres' && mayBeTemporary(violation, dataSource, write, isInTransaction)) {
    const advice =
      "SQLite cannot defer the constraint, so the duplicate may be temporary; move the row to an unused value first, and remove the option 'deferrable'";
    const misuse = copyError(error, 'MISUSE', `${message}. ${advice}`);
    // Keep the driver's code, because the duplicate may also be real.
    return withDriverFields(misuse, from, violation, write);
  }
  return withDriverFields(copyError(error, code, message), from, violation, write);
}

/** Replaces the error's `code`, and keeps the catalog's code in `dqliteCode`. */
export function withDriverFields(
  error: DqliteError,
  from: PortedFrom,
  violation: Violation,
  write?: Write,
): Error {
  const [postgres, mysql, errno, sqlState] = CODES[violation.kind];
  const values = valuesOf(violation, write);
  const fields =
    from === 'postgres'
      ? { code: postgres, ...postgresFields(violation, values) }
      : { code: mysql, errno, sqlState, sqlMessage: mysqlText(violation, values) ?? error.message };
  return Object.assign(error, { dqliteCode: error.code }, fields);
}

/** A value is known if every row of the statement has the same one. */
function valuesOf({ kind, table, columns }: Violation, write: Write | undefined): string[] {
  const rows = kind !== 'referenced' && write?.table === table?.toLowerCase() ? write?.rows : [];
  return (columns ?? [UNKNOWN]).map((name) => {
    const [value, ...others] = new Set(rows?.map((row) => row.get(name.toLowerCase())));
    return others.length === 0 ? (value ?? UNKNOWN) : UNKNOWN;
  });
}

function postgresFields(violation: Violation, values: readonly string[]): object {
  const { kind, table, referencedTable = UNKNOWN, constraint, columns } = violation;
  // PostgreSQL quotes the columns of an index, but not those of a foreign key.
  const names = columns?.map((it) => (kind === 'unique' && /[^a-z\d_]/.test(it) ? `"${it}"` : it));
  const key = `Key (${names?.join(', ') ?? UNKNOWN})=(${values.join(', ')})`;
  const row = `Failing row contains (${UNKNOWN}).`;
  const details: Partial<Record<Violation['kind'], string>> = {
    unique: `${key} already exists.`,
    missingParent: `${key} is not present in table "${referencedTable}".`,
    referenced: `${key} is still referenced from table "${table ?? UNKNOWN}".`,
    null: row,
    omitted: row,
    check: row,
  };
  const column = kind === 'null' || kind === 'omitted' ? columns?.[0] : undefined;
  return { table, constraint, column, detail: details[kind] };
}

function mysqlText(violation: Violation, values: readonly string[]): string | undefined {
  const { kind, table = UNKNOWN, constraint = UNKNOWN, columns: [column] = [] } = violation;
  const foreignKey = `a foreign key constraint fails (\`${table}\`, CONSTRAINT \`${constraint}\`)`;
  const texts: Partial<Record<Violation['kind'], string>> = {
    unique: `Duplicate entry '${values.join('-')}' for key '${table}.${constraint}'`,
    missingParent: `Cannot add or update a child row: ${foreignKey}`,
    referenced: `Cannot delete or update a parent row: ${foreignKey}`,
    null: `Column '${column}' cannot be null`,
    omitted: `Field '${column}' doesn't have a default value`,
    check: `Check constraint '${constraint}' is violated.`,
  };
  return texts[kind];
}
