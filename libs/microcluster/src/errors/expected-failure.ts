/** Distinguishes failures that their message explains from bugs, which need a stack trace. */
import { types } from 'node:util';
import { causesOf } from './causes.js';
import { isClientError } from './client-error.js';
import { isDatabaseError } from './error-mapping.js';
import { isInvalidValueError } from './invalid-value-error.js';
import { isMicroclusterError } from './microcluster-error.js';

/** The application has configured the framework incorrectly. The message says what to change. */
export class ConfigurationError extends TypeError {}

/** Whether the framework, the database or the operating system reported `error`, and no bug caused it. */
export function isExpectedFailure(error: unknown): boolean {
  const causes = [...causesOf(error)];
  return causes.some(explainsItself) && !causes.some(isDefect);
}

function explainsItself(error: unknown): boolean {
  // With a cause, FAILED only adds context to an arbitrary error.
  if (isMicroclusterError(error)) return error.code !== 'FAILED' || error.cause === undefined;
  return (
    error instanceof ConfigurationError ||
    isDatabaseError(error) ||
    isClientError(error) ||
    isInvalidValueError(error) ||
    (types.isNativeError(error) && 'syscall' in error)
  );
}

function isDefect(error: unknown): boolean {
  const isOfProgram = error instanceof TypeError || error instanceof ReferenceError;
  return isOfProgram && !(error instanceof ConfigurationError);
}
