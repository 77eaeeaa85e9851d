/** The response to `GET /core/features/console/history`. The UI imports this file, so it has only types. */

/** The steps are 5 s, 10 s, 60 s and 240 s. */
export type HistoryRange = '15m' | '1h' | '6h' | '24h';

/** All arrays are parallel to `times`. `null` is a gap: the value for that step is not known. */
export interface History {
  readonly step_seconds: number;
  /** The start of each step in Unix seconds, by the serving member's clock. At most 360 points, oldest first. */
  readonly times: readonly number[];
  /** The committed write transactions of the whole cluster. */
  readonly writes_per_second: readonly (number | null)[];
  /** `null` also for a step without writes. */
  readonly latency_p50_ms: readonly (number | null)[];
  readonly latency_p99_ms: readonly (number | null)[];
  /** The current members, sorted by name. */
  readonly members: readonly MemberHistory[];
}

export interface MemberHistory {
  readonly name: string;
  /** Whether the totals include this member's writes. A Go member has no metrics. */
  readonly has_metrics: boolean;
  /** The fraction of each step in which the member was available, from 0 to 1. */
  readonly availability: readonly (number | null)[];
}
