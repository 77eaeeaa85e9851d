/** The rewrites that replace parameters with literals, for values that a server or a driver cannot bind. */
import { isUtf8 } from 'node:buffer';
import { DqliteError } from '../../errors/index.js';
import { StoredReal, StoredText, type SqlParameter } from '../../values.js';
import { MAX_PARAMETERS } from '../numbered-parameters.js';
import type { BoundStatement } from './bound-statement.js';
import { inlineParameters, limitParameters } from './literals.js';

/** Inlines each `StoredText` that contains NUL, because NUL terminates a string on the wire. */
export function inlineNulStrings(statement: BoundStatement): BoundStatement {
  if (!statement.parameters.some(hasNul)) return statement;
  const { sql, parameters } = inlineParameters(statement.sql, statement.parameters, hasNul);
  return statement.with(sql, parameters);
}

function hasNul(value: SqlParameter): boolean {
  return value instanceof StoredText && value.bytes.includes(0);
}

/** Inlines as many parameters as exceed SQLite's limit. */
export function limitParameterCount(statement: BoundStatement): BoundStatement {
  const count = statement.parameters.length;
  // Leave a wrong number of parameters for the client to report, because inlining would hide it.
  if (count <= MAX_PARAMETERS || statement.parsed.parameterCount !== count) return statement;
  const limited = limitParameters(statement.sql, statement.parameters, MAX_PARAMETERS);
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
  if (index >= MAX_PARAMETERS) return true;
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
