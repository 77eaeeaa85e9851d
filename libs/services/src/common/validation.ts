/** Validates the arguments of the public API. */
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import { ServiceError } from './service-error.js';

/** The longest delay of a Node timer. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** Text that is safe as a database key and in a log line. */
export function nameSchema(maxLength: number): z.ZodString {
  const rule = `must be 1 to ${maxLength} characters, without control characters`;
  return z
    .string(rule)
    .min(1, rule)
    .max(maxLength, { error: rule, abort: true })
    .regex(/^[^\p{Cc}\p{Cs}]*$/u, rule);
}

export function integer(min: number, max: number): z.ZodInt {
  const rule = `must be a whole number from ${min} to ${max}`;
  return z.int(rule).min(min, rule).max(max, rule);
}

/** The default outlasts a frozen writer, which can block all renewals for 40 s. */
export const ttlSchema = integer(100, MAX_TIMER_MS).default(60_000);

export const SHUTDOWN_GRACE_MS = 10_000;

/** Nest waits 30 s for all `databaseClose` hooks by default, and aborting and releasing need some of that. */
export const shutdownGraceSchema = integer(0, MAX_TIMER_MS).default(SHUTDOWN_GRACE_MS);

export const signalSchema = z
  .instanceof(AbortSignal, { error: 'must be an AbortSignal' })
  .optional();

export const managerSchema = z
  .custom<EntityManager>(
    (value) => typeof Object(value).query === 'function',
    'must be an EntityManager',
  )
  .optional();

/**
 * @param what names the value in the error message
 * @throws ServiceError `INVALID_ARGUMENT` that lists every problem
 */
export function parse<T>(schema: z.ZodType<T>, value: unknown, what: string): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.join('.')} ${message}`,
  );
  throw new ServiceError(
    'INVALID_ARGUMENT',
    `Invalid ${what}: ${[...new Set(problems)].join('; ')}`,
  );
}

/** Quotes a name for a command that the operator can paste into a shell. */
export function shellWord(text: string): string {
  return /^\w[\w.:/@-]*$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
