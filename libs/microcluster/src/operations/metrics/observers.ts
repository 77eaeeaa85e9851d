/** Feeds the histograms. This code runs for every request and transaction, so it must stay cheap. */
import type { TransactionObserver } from '@microcluster/dqlite/internal';
import type { RequestObserver } from '../../http/listeners/request-observer.js';
import type { DurationHistogram, Durations } from './duration-histogram.js';

/** Any other method is labeled `other`, which bounds the number of series. */
const METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']);
const STATUS_CLASSES = ['aborted', '1xx', '2xx', '3xx', '4xx', '5xx'];

/**
 * Finds a series by two strings without concatenating them. The first is always the same string instance, so its hash
 * is cached.
 */
class SeriesTable {
  private readonly rows = new Map<string, Map<string, Durations>>();

  constructor(private readonly create: (first: string, second: string) => Durations) {}

  find(first: string, second: string): Durations {
    let row = this.rows.get(first);
    if (row === undefined) this.rows.set(first, (row = new Map()));
    let series = row.get(second);
    if (series === undefined) row.set(second, (series = this.create(first, second)));
    return series;
  }
}

/** Records finished requests. */
export function requestObserver(histogram: DurationHistogram): RequestObserver {
  const tables = new Map<string, SeriesTable[]>();
  const tablesOf = (listener: string): SeriesTable[] => {
    const created = STATUS_CLASSES.map(
      (status) =>
        new SeriesTable((route, method) => histogram.add({ listener, method, route, status })),
    );
    tables.set(listener, created);
    return created;
  };
  return ({ listener, method, route, status = 0, durationMs }) => {
    const byStatus = tables.get(listener) ?? tablesOf(listener);
    const table = byStatus[Math.floor(status / 100)] ?? byStatus[0];
    table?.find(route, METHODS.has(method) ? method : 'other').observe(durationMs);
  };
}

/** Records finished transactions. */
export function transactionObserver(histogram: DurationHistogram): TransactionObserver {
  const table = new SeriesTable((kind, outcome) => histogram.add({ kind, outcome }));
  return ({ kind, outcome, durationMs }) => {
    table.find(kind, outcome).observe(durationMs);
  };
}
