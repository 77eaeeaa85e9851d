/** The durations that an operator can set with a flag or an environment variable. */

interface Setting {
  /** The flag's name, without the dashes. */
  readonly flag: string;
  readonly variable: string;
  readonly description: string;
  readonly shortestMs: number;
  readonly longestMs: number;
  /** The valid range, as an error message states it. */
  readonly range: string;
}

const HOUR_MS = 3_600_000;

export const DURATIONS = [
  {
    flag: 'heartbeat',
    variable: 'MICROCLUSTER_HEARTBEAT',
    description: 'time between heartbeats (default: 10s)',
    shortestMs: 100,
    longestMs: HOUR_MS,
    range: 'between 100ms and 1h',
  },
  {
    flag: 'network-latency',
    variable: 'MICROCLUSTER_NETWORK_LATENCY',
    description:
      'expected latency between members; a silent leader is replaced after 8 to 30 times this value (default: ' +
      '200ms)',
    shortestMs: 1,
    longestMs: 60_000,
    range: 'between 1ms and 1m',
  },
  {
    flag: 'ready-timeout',
    variable: 'MICROCLUSTER_READY_TIMEOUT',
    description:
      'timeout for the database to become ready after a start, bootstrap or join (default: 2m)',
    shortestMs: 1_000,
    longestMs: HOUR_MS,
    range: 'between 1s and 1h',
  },
  {
    flag: 'request-timeout',
    variable: 'MICROCLUSTER_REQUEST_TIMEOUT',
    description: 'timeout for a request to another member (default: 30s)',
    shortestMs: 100,
    longestMs: HOUR_MS,
    range: 'between 100ms and 1h',
  },
  {
    flag: 'probe-timeout',
    variable: 'MICROCLUSTER_PROBE_TIMEOUT',
    description: 'timeout for checking whether a member is alive (default: 2s)',
    shortestMs: 50,
    longestMs: HOUR_MS,
    range: 'between 50ms and 1h',
  },
  {
    flag: 'handover-timeout',
    variable: 'MICROCLUSTER_HANDOVER_TIMEOUT',
    description:
      'timeout for transferring leadership and the voter role at shutdown (default: 10s)',
    shortestMs: 0,
    longestMs: HOUR_MS,
    range: 'between 0s and 1h',
  },
  {
    flag: 'stall-timeout',
    variable: 'MICROCLUSTER_STALL_TIMEOUT',
    description:
      'how long the database process may be unresponsive before it is restarted (default: 1m)',
    shortestMs: 1_000,
    longestMs: HOUR_MS,
    range: 'between 1s and 1h',
  },
  {
    flag: 'drain-timeout',
    variable: 'MICROCLUSTER_DRAIN_TIMEOUT',
    description: 'how long in-flight requests have to finish at shutdown (default: 0s)',
    shortestMs: 0,
    longestMs: HOUR_MS,
    range: 'between 0s and 1h',
  },
] as const satisfies readonly Setting[];

/** One of {@link DURATIONS}. */
export type DurationSetting = (typeof DURATIONS)[number];
