/** What the parts of the application under test share. */
import { appendFileSync } from 'node:fs';

/** The application's major version. */
export const VERSION = Number(process.env['FAULT_VERSION'] ?? process.env['FAULT_RELEASE'] ?? '1');

/** The layout's `backgroundSlowdown`. */
export const SLOWDOWN = Number(process.env['BACKGROUND_SLOWDOWN'] ?? 1);

/**
 * Appends to a file outside the database and the state directory. The write is synchronous, so it survives SIGKILL.
 *
 * @param {import('../history/execution.js').ExecutionRecord} entry
 */
export function record(entry) {
  const file = process.env['FAULT_EXECUTION_LOG'];
  if (file !== undefined) appendFileSync(file, `${JSON.stringify(entry)}\n`);
}

/**
 * Applies method decorators without a compiler.
 *
 * @param {Function} type
 * @param {string} name
 * @param {...MethodDecorator} decorators
 */
export function decorate({ prototype }, name, ...decorators) {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  for (const decorator of decorators) decorator(prototype, name, descriptor);
}

/**
 * The code of a database error, which TypeORM may have wrapped.
 *
 * @param {{code?: string, driverError?: {code?: string}}} error
 */
export function codeOf(error) {
  return (error.driverError ?? error).code;
}

/**
 * Grows every member's Raft log by `bytes`. It overwrites one row, so the database grows only once.
 *
 * @param {import('typeorm').DataSource} dataSource
 * @param {number} bytes
 */
export async function writeBallast(dataSource, bytes) {
  await dataSource.query('INSERT OR REPLACE INTO "ballast" VALUES (1, randomblob(?))', [bytes]);
}
