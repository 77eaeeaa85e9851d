import { performance } from '@microcluster/dqlite/internal/timers';

/** How long a report is reused. The endpoints are unauthenticated, so their cost must be bounded. */
const CACHE_TTL_MS = 500;

export function cacheReport<T>(check: () => Promise<T>): () => Promise<T> {
  let cached: { readonly at: number; readonly report: Promise<T> } | undefined;
  return () => {
    const now = performance.now();
    if (cached === undefined || now - cached.at > CACHE_TTL_MS) {
      cached = { at: now, report: check() };
    }
    return cached.report;
  };
}
