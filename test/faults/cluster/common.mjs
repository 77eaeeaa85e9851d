/** What the parts of the application under test share. */
import { appendFileSync } from 'node:fs';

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
