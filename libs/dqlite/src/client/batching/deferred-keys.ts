/**
 * Detects deferred foreign keys. SQLite checks them only at COMMIT, so in a batch, a later write could repair the
 * violation of an earlier one, which must fail. No statement can check them sooner without scanning their tables.
 */
import { performance } from 'node:perf_hooks';
import { encodeRequest } from '../../wire/index.js';
import type { Outcome } from '../connection/pipeline.js';
import type { PreparedWrite } from '../connection/write-batch.js';
import { classify } from '../../sql/statement.js';

/** A migration can remove the keys. Each further look costs one batch that is rolled back. */
const REMEMBER_MS = 60_000;

/** A match in a string or a comment only costs time. */
const sql = `SELECT 1 FROM sqlite_master WHERE type = 'table' AND sql LIKE '%INITIALLY%DEFERRED%' LIMIT 1`;

/** Runs in every batch of several writes, because another client can change the schema at any time. */
export const FIND_DEFERRED_KEY: PreparedWrite = [
  {
    statement: classify(sql),
    parameters: [],
    frame: encodeRequest({ type: 'query-sql', sql, parameters: [] }),
  },
];

/** Rolls back a batch of several writes. No caller sees it. */
export class DeferredKeyFound extends Error {}

export class DeferredKeys {
  #foundAt = -Infinity;

  /** Whether each write needs its own transaction. */
  get exist(): boolean {
    return performance.now() - this.#foundAt < REMEMBER_MS;
  }

  /**
   * @param found the outcome of {@link FIND_DEFERRED_KEY}
   * @throws DeferredKeyFound
   */
  rejectIfFound(found: Outcome | undefined): void {
    if (found?.results[0]?.rows.length === 0) return;
    this.#foundAt = performance.now();
    throw new DeferredKeyFound();
  }
}
