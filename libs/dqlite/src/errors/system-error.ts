/** Identifies operating system errors by their code. */
import { types } from 'node:util';

/**
 * Whether `error` is a system error with `code`, such as `ENOENT`. It does not use `instanceof`, which fails for Node's
 * errors under test runners that give each file separate globals, such as Jest.
 */
export function isSystemError(error: unknown, code: string): boolean {
  return types.isNativeError(error) && 'code' in error && error.code === code;
}
