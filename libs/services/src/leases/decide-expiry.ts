/** Decides which leases have expired, from one observer's monotonic clock. Pure. */
import type { LeaseRow } from './lease-table.js';

/** For each token, its renewal counter and the time at which this member first saw that value. */
export type Observations = ReadonlyMap<
  number,
  { readonly renewals: number; readonly since: number }
>;

export interface Expiry {
  readonly observations: Observations;
  readonly expired: readonly LeaseRow[];
  /** When to read the table again. `Infinity` if there is nothing to observe. */
  readonly nextReadMs: number;
}

/**
 * A lease has expired if its counter has stayed the same for a whole TTL. The holder counts the same TTL from before it
 * sent that renewal, so it always gives up first.
 *
 * @param now a time after `rows` were read
 */
export function decideExpiry(
  previous: Observations,
  rows: readonly LeaseRow[],
  now: number,
): Expiry {
  const observations = new Map<number, { renewals: number; since: number }>();
  const expired: LeaseRow[] = [];
  let nextReadMs = Infinity;
  for (const row of rows) {
    const seen = previous.get(row.token);
    const since = seen?.renewals === row.renewals ? seen.since : now;
    observations.set(row.token, { renewals: row.renewals, since });
    const remainingMs = since + row.ttlMs - now;
    if (remainingMs <= 0) expired.push(row);
    // Read frequently, to see the last renewal soon after it happened.
    nextReadMs = Math.min(nextReadMs, row.ttlMs / 4, remainingMs > 0 ? remainingMs : Infinity);
  }
  return { observations, expired, nextReadMs };
}
