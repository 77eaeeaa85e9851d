/** The options of the locks. */
import { z } from 'zod';
import {
  integer,
  MAX_TIMER_MS,
  nameSchema,
  parse,
  shutdownGraceSchema,
  signalSchema,
  ttlSchema,
} from '../common/validation.js';

export interface ClusterLocksOptions {
  /** The default of {@link LockOptions.ttlMs}. Default 60,000. */
  readonly ttlMs?: number;
  /** How long a shutdown waits for holders before it aborts their signals, in milliseconds. Default 10,000. */
  readonly shutdownGraceMs?: number;
}

export interface LockOptions {
  /** How long to wait for another holder, in milliseconds. 0 tries once, and `Infinity` has no limit. Default 30,000. */
  readonly waitMs?: number;
  /**
   * How long the lock outlives a holder that has crashed or is frozen, in milliseconds, at least 100. A running holder
   * keeps the lock for any length of time.
   */
  readonly ttlMs?: number;
  /** Ends the wait, and aborts the holder's signal. */
  readonly signal?: AbortSignal;
}

export type LocksSettings = Required<ClusterLocksOptions>;
export const LOCKS_SETTINGS = Symbol('locks settings');

/** The prefix of a lock's key in the lease table. */
export const LOCK_PREFIX = 'lock:';

export const lockNameSchema = nameSchema(500);

export const locksSettingsSchema = z.strictObject({
  ttlMs: ttlSchema,
  shutdownGraceMs: shutdownGraceSchema,
});

export const lockOptionsSchema = z.strictObject({
  waitMs: z
    .preprocess(
      (ms) => (ms === Infinity ? Number.MAX_SAFE_INTEGER : ms),
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .default(30_000),
  ttlMs: integer(100, MAX_TIMER_MS).optional(),
  signal: signalSchema,
});

/** @throws ServiceError `INVALID_ARGUMENT` */
export function lockKey(name: string): string {
  return LOCK_PREFIX + parse(lockNameSchema, name, 'lock name');
}
