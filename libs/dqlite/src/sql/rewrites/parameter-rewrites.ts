/** The rewrites that replace parameters with literals, for values that a server or a driver cannot bind. */
import { isUtf8 } from 'node:buffer';
import { DqliteError } from '../../errors/index.js';
import { StoredReal, StoredText, type SqlParameter } from '../../values.js';
import { MAX_NARROW_PARAMETERS } from '../../wire/index.js';
import type { BoundStatement } from './bound-statement.js';
import { inlineParameters, limitParameters } from './literals.js';

/** The maximum number of parameters that SQLite binds. */
const SQLITE_MAX_PARAMETERS = 32_766;

/** Inlines each `StoredText` that contains NUL, because NUL terminates a string on the wire. */
export function inlineNulStrings(statement: BoundStatement): BoundStatement {
  if (!statement.parameters.some(hasNul)) return statement;
  const { sql, parameters } = inlineParameters(statement.sql, statement.parameters, hasNul);
  return statement.with(sql, parameters);
}

function hasNul(value: SqlParameter): boolean {
  return value instanceof StoredText && value.bytes.includes(0);
}

/**
 * Inlines the parameters beyond 255, which is the limit of servers before 1.12 (dqlite-protocol.md, rule 6). This
 * happens for every server: the statement still takes one round trip, and it behaves the same throughout a mixed
 * cluster.
 */
export function limitParameterCount(statement: BoundStatement): BoundStatement {
  const count = statement.parameters.length;
  // Leave a wrong number of parameters for the client to report, because inlining would hide it.
  if (count <= MAX_NARROW_PARAMETERS || statement.parsed.parameterCount !== count) return statement;
  const limited = limitParameters(statement.sql, statement.parameters, MAX_NARROW_PARAMETERS);
  return statement.with(limited.sql, limited.parameters);
}

/**
 * Inlines the values that the sqlite3 package binds incorrectly, and converts the others to types that it accepts. It
 * binds only 32-bit integers as integers, loses bigints, and turns empty blobs into NULL.
 *
 * @throws DqliteError `PARAMETER_COUNT`
 */
export function adaptToSqlite3(statement: BoundStatement): BoundStatement {
  const { sql, parameters } = statement;
  const expected = statement.parsed.parameterCount;
  if (parameters.length !== expected) {
    throw new DqliteError('PARAMETER_COUNT', { given: parameters.length, expected });
  }
  const inlined = parameters.some(needsLiteral)
    ? inlineParameters(sql, parameters, needsLiteral)
    : statement;
  return statement.with(inlined.sql, inlined.parameters.map(toSqlite3Value));
}

function needsLiteral(value: SqlParameter, index: number): boolean {
  if (index >= SQLITE_MAX_PARAMETERS) return true;
  // Inline a whole number, which sqlite3 would bind as an integer.
  if (value instanceof StoredReal) return Number.isInteger(value.value);
  // Inline invalid UTF-8, because converting it to a string would change its bytes.
  if (value instanceof StoredText) return !isUtf8(value.bytes);
  if (typeof value === 'bigint') return true;
  if (typeof value === 'number') return Number.isInteger(value) && value !== (value | 0);
  return value instanceof Uint8Array && value.byteLength === 0;
}

function toSqlite3Value(value: SqlParameter): SqlParameter {
  if (value instanceof StoredText) return value.toString();
  return value instanceof StoredReal ? value.value : value;
}
