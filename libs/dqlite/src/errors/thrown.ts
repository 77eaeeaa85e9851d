/** Helpers for values that a `catch` clause receives. */
import { types } from 'node:util';

/** The message of any thrown value. */
export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns `thrown` if it is an `Error`, and otherwise wraps it in one. */
export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/**
 * Whether `error` is a system error with `code`, such as `ENOENT`. It does not use `instanceof`, which fails for Node's
 * errors under test runners that give each file separate globals, such as Jest.
 */
export function isSystemError(error: unknown, code: string): boolean {
  return types.isNativeError(error) && 'code' in error && error.code === code;
}

/** The result of a file operation, or `undefined` if the file does not exist. Any other error is thrown. */
export async function ifExists<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined;
    throw error;
  }
}
