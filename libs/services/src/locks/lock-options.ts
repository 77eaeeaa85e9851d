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
export const LOCKS_SETTINGS = 'the options of ClusterLocksModule';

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

/** Nest's `LockStore` takes any string. The length is limited, because every member polls the lease table. */
const STORE_TEXT_RULE = 'must be a string of at most 4096 characters';
const storeTextSchema = z.string(STORE_TEXT_RULE).max(4_096, STORE_TEXT_RULE);

/**
 * Escapes control characters and lone surrogates, because SQLite's text does not preserve all of them. The escape
 * starts with a control character, so a name that `lockNameSchema` accepts is stored as it is.
 *
 * @throws ServiceError `INVALID_ARGUMENT`
 */
export function storedText(text: string, what: string): string {
  return parse(storeTextSchema, text, what).replaceAll(
    /[\p{Cc}\p{Cs}]/gu,
    (character) => `\t${character.charCodeAt(0)};`,
  );
}

/** @throws ServiceError `INVALID_ARGUMENT` */
export function lockKey(name: string): string {
  return LOCK_PREFIX + storedText(name, 'lock name');
}

/** The inverse of {@link lockKey}. */
export function lockName(key: string): string {
  return key
    .slice(LOCK_PREFIX.length)
    .replaceAll(/\t(\d+);/g, (_, code: string) => String.fromCharCode(Number(code)));
}
