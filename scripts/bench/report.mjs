/** Formats the results as a text table. */

const COLUMNS = [
  'case',
  'workers',
  'op',
  'ops/s',
  'p50 ms',
  'p99 ms',
  'failed',
  'cpu us/op',
  'ops/s ratio',
  'p50 ratio',
  'p99 ratio',
  'cpu ratio',
  'MiB',
  'reads/s',
];

/**
 * @param {{name: string, workers: number, operation: string, figures: object,
 *   ratios?: {comparedWith: string, perSecond: number, p50: number, p99?: number, cpuMicros?: number}}[]} results
 */
export function table(results) {
  const rows = results.map(({ name, workers, operation, figures, ratios }) => [
    name,
    String(workers),
    operation,
    figures.perSecond.toFixed(0),
    figures.p50.toFixed(2),
    figures.p99.toFixed(2),
    String(figures.failed),
    figures.cpuMicros?.toFixed(0) ?? '',
    ratios ? `${ratios.perSecond.toFixed(2)} of ${ratios.comparedWith}` : '',
    ratios?.p50.toFixed(2) ?? '',
    ratios?.p99?.toFixed(2) ?? '',
    ratios?.cpuMicros?.toFixed(2) ?? '',
    figures.memoryMiB?.toFixed(0) ?? '',
    figures.readsPerSecond?.toFixed(0) ?? '',
  ]);
  return aligned(COLUMNS, rows);
}

/** @param rows the result of `measureOverload()` */
export function overloadTable(rows) {
  const columns = [
    'case',
    'op',
    'capacity/s',
    'offered',
    'succeeded',
    'p99 ms',
    'rejected',
    'timed out',
    'failed',
    'latency afterward',
    'MiB halfway, at end',
    'lost leases',
    'leader changes',
  ];
  const cells = rows.map(({ name, operation, factor, capacity, figures, ...row }) => [
    name,
    operation,
    capacity.toFixed(0),
    String(factor),
    (figures.perSecond / capacity).toFixed(2),
    figures.p99?.toFixed(0) ?? '',
    ...[figures.rejected, figures.timedOut, figures.failed].map(String),
    row.recovery.toFixed(2),
    row.memoryMiB?.join(', ') ?? '',
    ...[row.lostLeases, row.leaderChanges].map((count) => String(count ?? '')),
  ]);
  return `\n${aligned(columns, cells)}`;
}

function aligned(columns, rows) {
  const widths = columns.map((title, at) =>
    Math.max(title.length, ...rows.map((row) => row[at].length)),
  );
  const line = (cells) =>
    cells
      .map((cell, at) => cell.padEnd(widths[at]))
      .join('  ')
      .trimEnd();
  return [line(columns), line(widths.map((width) => '-'.repeat(width))), ...rows.map(line)].join(
    '\n',
  );
}

/**
 * @typedef {{name: string, unit: string, value: number, baseline?: number, comparedWith?: string}} Comparison
 * @param {readonly Comparison[]} comparisons
 */
export function comparisonTable(comparisons) {
  const cells = comparisons.map(({ name, unit, value, baseline, comparedWith }) => [
    name,
    `${value.toFixed(0)} ${unit}`,
    baseline?.toFixed(0) ?? '',
    baseline === undefined ? '' : `${(value / baseline).toFixed(2)} of ${comparedWith}`,
  ]);
  return `\n${aligned(['case', 'result', 'baseline', 'ratio'], cells)}`;
}

/** @param queue the result of `measureQueue()`, without the throughput */
export function queueLines({ versions, startLatencies, idleCommits }) {
  const { durationMs, heartbeats, others } = idleCommits;
  return [
    `\nqueue: ${versions}`,
    ...startLatencies.map(
      ({ name, figures: { p50, max, operations } }) =>
        `add() to handler, ${name}: median ${p50.toFixed(1)} ms, worst ${max.toFixed(1)} ms of ${operations} jobs`,
    ),
    `commits in ${durationMs / 1000} s without a lease: ${heartbeats} by heartbeats, ${others} by anything else`,
  ].join('\n');
}

/** @param sizes the result of `measureSizes()` */
export function sizeLines(sizes) {
  const lines = sizes.flatMap(({ size, lastJoin, idle, killed, partitioned, started }) => {
    const recovery = (name, { seconds, connections }) =>
      `  ${name}: ${seconds.toFixed(1)} s, ${(connections / size).toFixed(1)} connections per member`;
    return [
      `${size} members`,
      recovery('leader killed', killed),
      recovery('partition healed', partitioned),
      recovery('all started', started),
      `${recovery('last join', lastJoin)}, ${lastJoin.cpuMs.toFixed(0)} ms of CPU time on another member`,
      `  idle: ${(idle.bytesPerSecond / size / 1000).toFixed(1)} kB/s and ${((100 * idle.cores) / size).toFixed(1)}% of a core per member`,
    ];
  });
  return ['', ...lines].join('\n');
}

/** @param networks from the result of `measureShop()` */
export function shopLines(networks) {
  const format = ({ p50, p99 }) => `p50 ${p50.toFixed(2)} ms, p99 ${p99.toFixed(2)} ms`;
  const lines = networks.flatMap(({ name, postgresVersion, roundTrips, localReads }) => [
    `shop, ${name}: PostgreSQL ${postgresVersion ?? 'not measured'}; the invariant holds`,
    `local reads: ${localReads.answered} from a member's copy, ${localReads.fallbacks} sent to the leader`,
    ...Object.entries(roundTrips ?? {}).map(
      ([state, figures]) => `round trip between machines, ${state}: ${format(figures)}`,
    ),
  ]);
  return ['', ...lines].join('\n');
}
