/**
 * The error codes of this package, each with its message, whether a retry is safe, and whether the request took effect.
 */

/**
 * What the caller can retry after the error without applying a write twice.
 *
 * - `statement`: the same statement, on the same connection.
 * - `transaction`: everything since BEGIN, after a ROLLBACK or on another connection.
 * - `other-node`: the same work, on a new connection to the current leader.
 * - `none`: nothing automatically. The caller must decide, or fix the cause first.
 */
export type RetryAdvice = 'statement' | 'transaction' | 'other-node' | 'none';

/**
 * Whether the failed request took effect.
 *
 * - `not-executed`: it had no effect and will have none.
 * - `unknown`: it may have been committed, or may still be.
 * - `rejected`: the database rejected it, so it had no effect.
 * - `committed`: it took effect, and a later step failed.
 *
 * A later release can add an outcome. Treat one that you do not know as `unknown`.
 */
export type ErrorOutcome = 'not-executed' | 'unknown' | 'rejected' | 'committed';

interface CatalogEntry<Template extends string = string> {
  /** The whole message, including the hint. `{name}` is replaced by the parameter of that name. */
  readonly template: Template;
  /** What to do about the error. */
  readonly hint?: string;
  readonly retry: RetryAdvice;
  readonly outcome: ErrorOutcome;
}

function entry<const T extends string>(
  text: T,
  retry: RetryAdvice,
  outcome: ErrorOutcome,
): CatalogEntry<T>;
function entry<const T extends string, const H extends string>(
  text: T,
  retry: RetryAdvice,
  outcome: ErrorOutcome,
  hint: H,
): CatalogEntry<`${T}; ${H}`>;
function entry(
  text: string,
  retry: RetryAdvice,
  outcome: ErrorOutcome,
  hint?: string,
): CatalogEntry {
  return hint === undefined
    ? { template: text, retry, outcome }
    : { template: `${text}; ${hint}`, hint, retry, outcome };
}

/**
 * Append-only: the codes are public and stable. `retry` and `outcome` are defaults that an individual error can
 * override. `docs/reference/errors.md` adds an entry's doc comment to its message.
 */
export const DQLITE_ERRORS = {
  // The cluster and its leader
  NOT_LEADER: entry(
    'The node at {address} is not the leader and did not run the request',
    'other-node',
    'not-executed',
    'send it to the leader',
  ),
  LEADERSHIP_LOST: entry(
    'The node at {address} lost leadership before the request took effect',
    'other-node',
    'not-executed',
    'retry it on the new leader',
  ),
  OUTCOME_UNKNOWN: entry(
    'The write sent to {address} may or may not have been committed ({reason})',
    'none',
    'unknown',
    'check before you retry it',
  ),
  NO_LEADER: entry(
    'No leader was found among {servers} ({reason})',
    'other-node',
    'not-executed',
    'check that a majority of the voters is running and reachable from this machine',
  ),
  CONNECTION_LOST: entry(
    'The connection to the node at {address} was lost ({reason})',
    'other-node',
    'not-executed',
    'reconnect',
  ),
  MEMBERSHIP: entry(
    'The node at {address} rejected the membership change: {reason}',
    'none',
    'rejected',
  ),
  LAST_VOTER: entry(
    'Node {id} is the only voter and cannot be demoted or removed, because the cluster would stop permanently',
    'none',
    'not-executed',
    'promote another node first',
  ),
  // Statements and transactions
  BUSY: entry(
    'The database at {address} is locked by another writer ({reason})',
    'statement',
    'not-executed',
    'retry the statement',
  ),
  BUSY_SNAPSHOT: entry(
    'Another writer committed after this transaction had read from the database at {address}',
    'transaction',
    'not-executed',
    'roll back and retry the transaction, or start it with BEGIN IMMEDIATE',
  ),
  /** A statement violated a constraint, such as `UNIQUE`. */
  CONSTRAINT: entry('{reason}', 'none', 'rejected'),
  SQL: entry('The database at {address} reported: {reason}', 'none', 'rejected'),
  /** See [Full disks](../troubleshooting.md#full-disks). */
  DISK_FULL: entry(
    'The write does not fit on the disk of the leader at {address}',
    'none',
    'not-executed',
    'free space there, or change fewer rows in one transaction',
  ),
  TRANSACTION_ENDED: entry(
    'The transaction on {address} had ended before this statement could run',
    'transaction',
    'not-executed',
    'roll back and retry it',
  ),
  STATEMENT_REFUSED: entry('{statement} was not sent: {reason}', 'none', 'not-executed'),
  INVALID_PARAMETER: entry('Parameter {position} cannot be sent: {reason}', 'none', 'not-executed'),
  RESULT_MAY_DIFFER: entry(
    "{fragment} can give another result than in the original database: {reason}. To run it anyway, add '{fragment}' to the array allowDifferences in the TypeORM options",
    'none',
    'not-executed',
  ),
  INVALID_DATABASE_NAME: entry(
    "The database name '{name}' cannot be used",
    'none',
    'not-executed',
    "use 1 to 200 letters, digits, '_', '.' or '-', not ending in '-wal'",
  ),
  TOO_MANY_PARAMETERS: entry(
    'The statement has {count} parameters, but the server at {address} accepts at most {limit}',
    'none',
    'not-executed',
    'split the statement',
  ),
  COLUMN_HEADER_TOO_LARGE: entry(
    'The column names of the result take more than 4,080 bytes, which dqlite cannot send',
    'none',
    'not-executed',
    'select fewer columns or use shorter aliases',
  ),
  // Requests and waiting
  PROTOCOL: entry(
    'The node at {address} sent something that is not the dqlite protocol ({reason}); the connection was closed',
    'none',
    'not-executed',
  ),
  /** If it was `Waiting for a free connection`, close streams and transactions sooner, or raise `poolSize`. */
  TIMEOUT: entry('{what} did not finish within {ms} ms', 'none', 'not-executed'),
  ABORTED: entry('{what} was cancelled', 'none', 'not-executed'),
  CLOSED: entry('{what} is closed', 'none', 'not-executed'),
  NOT_OPEN: entry('{what} is not open yet', 'none', 'not-executed', 'open it first'),
  /** The caller used the API incorrectly. */
  MISUSE: entry('{what}: {reason}', 'none', 'not-executed'),
  // The native node
  UNSUPPORTED_PLATFORM: entry(
    'Microcluster needs Linux, but this system is {platform}',
    'none',
    'not-executed',
    'use WSL 2 or a development container. On macOS, you can also run a single member with MICROCLUSTER_ENGINE=sqlite',
  ),
  KOFFI_MISSING: entry(
    'Cannot load the npm package koffi ({reason})',
    'none',
    'not-executed',
    'reinstall node_modules on this platform, without --omit=optional',
  ),
  LIBRARY_MISSING: entry(
    'Cannot load the pinned engine ({reason})',
    'none',
    'not-executed',
    'install the package @microcluster/engine-linux-<arch> of this release, without --omit=optional, and unset MICROCLUSTER_LIBDQLITE. If you have no such package, or it needs a later glibc, build it with "npm run pack" in a clone of the framework, on the oldest distribution that you deploy to',
  ),
  LATER_FORMAT: entry(
    '{file} has format {format}, but this release reads only format 1, so it has left the files unchanged',
    'none',
    'not-executed',
    'run the program that wrote the file. To change to this release, or if the file is damaged, remove the node from the cluster and rejoin it with an empty directory, or restore a backup into a new cluster',
  ),
  NODE_STATE: entry('Cannot {action}: the node is {state}', 'none', 'not-executed'),
  DIRECTORY_LOCKED: entry(
    'The directory {directory} is in use by another node',
    'none',
    'not-executed',
    'stop that node first',
  ),
  NODE_START_FAILED: entry('The node at {address} did not start: {reason}', 'none', 'not-executed'),
  NODE_CRASHED: entry('The database process ended unexpectedly ({reason})', 'none', 'unknown'),
  PARAMETER_COUNT: entry(
    'The statement takes {expected} parameters and was given {given}; dqlite would silently bind NULL to missing parameters',
    'none',
    'not-executed',
  ),
  /** A file in the node's directory cannot be used. */
  STATE_FILES: entry('{file}: {reason}', 'none', 'not-executed'),
  // The application layer
  NODE_REMOVED: entry(
    'Node {id} at {address} was removed from the cluster',
    'none',
    'not-executed',
    'empty its directory {directory} before it joins again',
  ),
  REMOVAL_REFUSED: entry('Node {id} cannot be removed: {reason}', 'none', 'not-executed'),
  LIBSQLITE3_MISSING: entry(
    'The library {library} was not found, but backups need it',
    'none',
    'not-executed',
    "install it (on Debian: 'apt install libsqlite3-0')",
  ),
  READ_NOT_RETRIED: entry(
    'The leader at {address} failed while it ran this read. The read may have caused the failure, so it was not retried',
    'none',
    'not-executed',
    'check that it is not endless or too large before you run it again',
  ),
  /** It stayed open while a large amount of data was written. */
  SNAPSHOT_TOO_OLD: entry(
    'A read transaction or stream was ended because {reason}',
    'none',
    'not-executed',
    'end read transactions promptly, and read large tables in pages',
  ),
  /** It stayed open during very large writes, or while its member installed a snapshot. */
  LOCAL_READ_ABORTED: entry(
    'A local read was aborted because replication has replaced the data that it was reading',
    'transaction',
    'not-executed',
    "retry it, or use the consistency level 'leader' for a long read",
  ),
  INCOMPATIBLE_DEPENDENCY: entry(
    'The installed {dependency} ({version}) is not compatible with @microcluster/dqlite: {api} is missing or has changed',
    'none',
    'not-executed',
    'install the version of {dependency} that last worked, or upgrade @microcluster/dqlite',
  ),
  // The embedded engine
  SQLITE3_MISSING: entry(
    'The npm package sqlite3 is not installed or was not compiled for this Node.js',
    'none',
    'not-executed',
    "run 'npm install sqlite3', with --save-dev if only development and tests use it. On npm 12, then run 'npm install-scripts approve sqlite3' and 'npm rebuild sqlite3'. Compiling it requires a C++ compiler, make and python3",
  ),
  // Transactions and batches
  /** The callback may have read [stale data](../explanation/consistency.md#linearizable-reads), or [writes that were never committed](../explanation/shared-commits.md). */
  READS_UNCONFIRMED: entry(
    'The transaction has changed nothing, and no quorum has confirmed the data that it had read from the leader at {address}',
    'transaction',
    'not-executed',
    'retry the transaction',
  ),
  UNEXPECTED_ROW_COUNT: entry(
    'The batch was rolled back, because its statement at index {index} changed {actual} rows instead of {expected}',
    'none',
    'rejected',
  ),
  /** The write [is committed](../develop/retry-safely.md#errors-after-the-commit), and `cause` is the step's error. */
  FAILED_AFTER_COMMIT: entry(
    '{what} was committed, but a later step failed ({reason})',
    'none',
    'committed',
    'do not retry it',
  ),
  LEADER_TOO_OLD: entry(
    'The leader at {address} runs version 0.6 or earlier of the framework, and a rolling upgrade starts at 0.7',
    'none',
    'not-executed',
    'upgrade every member to 0.7 first, or stop all members and upgrade them together',
  ),
} as const satisfies Record<string, CatalogEntry>;

/** Stable, machine-readable name of an error of this package. */
export type DqliteErrorCode = keyof typeof DQLITE_ERRORS;

type Placeholders<T extends string> = T extends `${string}{${infer Name}}${infer Rest}`
  ? Name | Placeholders<Rest>
  : never;

/** The parameters that the message template of `C` needs. */
export type ErrorParameters<C extends DqliteErrorCode> = {
  readonly [K in Placeholders<(typeof DQLITE_ERRORS)[C]['template']>]: string | number | bigint;
};
