/** The catalog of the daemon's metrics: the single source of their names, help texts and documentation. */

type MetricType = 'gauge' | 'counter' | 'histogram';

/** One metric. */
export interface MetricDefinition<Type extends MetricType = MetricType> {
  readonly type: Type;
  readonly name: string;
  /** The help text, without a final period. */
  readonly help: string;
  readonly labels: readonly string[];
  /** The upper bounds of a histogram's buckets, in seconds. */
  readonly buckets?: readonly number[];
}

const define =
  <Type extends MetricType>(type: Type) =>
  (
    name: string,
    help: string,
    labels: readonly string[] = [],
    buckets?: readonly number[],
  ): MetricDefinition<Type> => ({ type, name, help, labels, ...(buckets && { buckets }) });

const gauge = define('gauge');
const counter = define('counter');
const histogram = define('histogram');

/** The range spans from a statement on a local leader to a call that runs for many seconds. */
const TRANSACTION_BUCKETS = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];
const REQUEST_BUCKETS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Names are public: renaming or removing one is a breaking change. */
export const METRICS = {
  info: gauge(
    'microcluster_info',
    'Always 1; the labels identify the member, its version and its engine',
    ['name', 'version', 'engine'],
  ),
  engineInfo: gauge(
    'microcluster_engine_info',
    'Always 1; the labels describe the library in the database process; absent on the embedded engine',
    ['library', 'version', 'pinned'],
  ),
  stallRestarts: counter(
    'microcluster_database_stall_restarts_total',
    'Restarts of the database process because it stalled',
  ),
  databaseOpen: gauge(
    'microcluster_database_open',
    'Whether the database is open (1) or not (0); it is closed before initialization, during startup and ' +
      'shutdown, and while waiting for an upgrade',
  ),
  isLeader: gauge('microcluster_is_leader', 'Whether this member is the leader (1) or not (0)'),
  hasLeader: gauge(
    'microcluster_has_leader',
    'Whether this member can reach a leader (1) or not (0)',
  ),
  leaderChanges: counter(
    'microcluster_leader_changes_total',
    'Leader changes that this member has observed since its process started',
  ),
  role: gauge('microcluster_role', "1 for this member's current role, 0 for the others", ['role']),
  members: gauge('microcluster_members', 'Members in the Raft configuration, by role', ['role']),
  heartbeatAge: gauge(
    'microcluster_heartbeat_age_seconds',
    'Time since this member last received a heartbeat, or completed a heartbeat round as the leader; absent ' +
      'before the first one',
  ),
  transactionDuration: histogram(
    'microcluster_transaction_duration_seconds',
    'Transaction duration, including waits for a connection and the write lock; kind is read or write for ' +
      'single statements, and transaction otherwise',
    ['kind', 'outcome'],
    TRANSACTION_BUCKETS,
  ),
  transactionRetries: counter(
    'microcluster_transaction_retries_total',
    'Retried attempts; cause is busy if the database was locked, and leader if the leader changed or the ' +
      'connection to it was lost',
    ['cause'],
  ),
  optimisticAttempts: counter(
    'microcluster_optimistic_attempts_total',
    'Attempts of optimisticTransaction(), outside other transactions',
  ),
  optimisticConflicts: counter(
    'microcluster_optimistic_conflicts_total',
    'Attempts of optimisticTransaction() that were discarded, because the result of a read had changed',
  ),
  optimisticLocked: counter(
    'microcluster_optimistic_locked_total',
    'Attempts of optimisticTransaction() that ran under the write lock, for example because of contention or a direct write',
  ),
  localReads: counter(
    'microcluster_local_reads_total',
    "Reads and read transactions that used this member's own copy of the database",
  ),
  localReadFallbacks: counter(
    'microcluster_local_read_fallbacks_total',
    "Attempts at a local read that went to the leader, because this member's copy was too stale or not usable",
  ),
  unknownOutcomes: counter(
    'microcluster_transaction_unknown_outcomes_total',
    'Writes whose outcome is unknown because the connection was lost before the response arrived',
  ),
  poolSize: gauge(
    'microcluster_pool_size',
    'Maximum number of database connections for each of statements, streams and transactions',
  ),
  poolConnections: gauge('microcluster_pool_connections', 'Database connections by state', [
    'state',
  ]),
  poolWaiting: gauge(
    'microcluster_pool_waiting',
    'Callers waiting for a connection or for the write lock',
    ['queue'],
  ),
  requestDuration: histogram(
    'microcluster_http_request_duration_seconds',
    'Time from a request to the end of its response; route is the route pattern, or unmatched; status is the ' +
      'status class, or aborted if the client disconnected',
    ['listener', 'method', 'route', 'status'],
    REQUEST_BUCKETS,
  ),
  certificateExpiry: gauge(
    'microcluster_certificate_expiry_timestamp_seconds',
    "Expiry time of each of this member's certificates, as a Unix timestamp",
    ['certificate'],
  ),
  databaseSize: gauge(
    'microcluster_database_size_bytes',
    "Total size of the database's pages, according to the leader",
  ),
  databaseDisk: gauge(
    'microcluster_database_disk_bytes',
    "Disk space used by this member's database files, including the Raft log and snapshots",
  ),
  diskFree: gauge(
    'microcluster_disk_free_bytes',
    "Free space on the file system of this member's database",
  ),
  diskSize: gauge('microcluster_disk_size_bytes', 'Size of that file system'),
  backupTime: gauge(
    'microcluster_backup_newest_timestamp_seconds',
    'When the newest scheduled backup in `destination` (automatic, directory or s3) was taken, as a Unix timestamp; absent ' +
      'until this member has seen one',
    ['destination'],
  ),
  backupFailing: gauge(
    'microcluster_backup_failing',
    "Whether this member's last attempt to use `destination` failed (1) or not (0)",
    ['destination'],
  ),
  backupFailures: counter(
    'microcluster_backup_failures_total',
    'Failed attempts to list, store or delete scheduled backups',
    ['destination'],
  ),
  busMessages: counter(
    'microcluster_bus_messages_total',
    'Bus messages by `event`: sent to, dropped for, or received from another member',
    ['event'],
  ),
  busGaps: counter(
    'microcluster_bus_gaps_total',
    'Times that bus messages from another member may have been lost',
  ),
  busConnected: gauge(
    'microcluster_bus_connected',
    '1 if this member can send bus messages to `member`; absent until it sends its first',
    ['member'],
  ),
} as const satisfies Record<string, MetricDefinition>;
