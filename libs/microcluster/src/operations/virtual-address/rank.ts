/** Ranks members by the application's readiness checks. Pure. */
import { StaleStateError } from '../../errors/stale-state-error.js';
import { CHECK_INTERVAL_MS } from './holder-check.js';

/** The best rank comes first. Members of different releases compete, so the numbers never change. */
const RANK = {
  current: 0,
  stale: 1,
  possiblyEmpty: 2,
  /** The checks have not run, for example because the database is not open. */
  unknown: 3,
} as const;

/** Each counted failure needs a script in keepalived's configuration. */
const MAX_COUNTED_FAILURES = 3;

/**
 * Counts the failures, so that a check that fails on all members does not hide another one that fails on only one.
 *
 * @param errors those of the failed checks, or `undefined` if the checks have not run
 */
export function rankOf(errors: readonly unknown[] | undefined): number {
  if (errors === undefined) return RANK.unknown;
  if (errors.length === 0) return RANK.current;
  const stale = errors.filter((error) => error instanceof StaleStateError);
  if (stale.length < errors.length) return RANK.unknown + errors.length - stale.length;
  return stale.every(({ hasData }) => hasData) ? RANK.stale : RANK.possiblyEmpty;
}

/** One of keepalived's checks. It passes if the member has this rank or a better one. */
export interface RankCheck {
  readonly rank: number;
  readonly path: string;
  /** What a failure adds to the priority. */
  readonly weight: number;
  readonly intervalMs: number;
}

/**
 * Members of different releases compete, so the weights never change. The checks under `/livez` run less often, because
 * each run starts a process.
 */
export const RANK_CHECKS: readonly RankCheck[] = Array.from(
  { length: RANK.unknown + MAX_COUNTED_FAILURES },
  (_, rank) =>
    rank === RANK.possiblyEmpty
      ? { rank, path: '/readyz?application', weight: -25, intervalMs: CHECK_INTERVAL_MS }
      : { rank, path: `/livez?rank=${rank}`, weight: -5, intervalMs: 2 * CHECK_INTERVAL_MS },
);
