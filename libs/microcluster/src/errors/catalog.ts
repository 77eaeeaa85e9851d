/** The error codes of the framework, each with its HTTP status, its message and, where one helps, a hint. */

interface CatalogEntry<Template extends string = string> {
  /** The HTTP status of the response if the error reaches a client. */
  readonly status: number;
  /** The whole message, including the hint. `{name}` is replaced by the parameter of that name. */
  readonly template: Template;
  /** What to do about the error. */
  readonly hint?: string;
}

function entry<const T extends string>(status: number, text: T): CatalogEntry<T>;
function entry<const T extends string, const H extends string>(
  status: number,
  text: T,
  hint: H,
): CatalogEntry<`${T}; ${H}`>;
function entry(status: number, text: string, hint?: string): CatalogEntry {
  return hint === undefined
    ? { status, template: text }
    : { status, template: `${text}; ${hint}`, hint };
}

/**
 * Append-only: the codes are public and stable. Messages that appear in `docs/internals/protocol.md` are part of the
 * wire protocol and must not be reworded. `docs/reference/errors.md` adds an entry's doc comment to its message,
 * which `@message` shortens.
 */
export const MICROCLUSTER_ERRORS = {
  // Routing and access
  NOT_FOUND: entry(404, 'not found'),
  METHOD_NOT_FOUND: entry(404, "Method '{method}' not found"),
  NOT_IMPLEMENTED: entry(501, 'not implemented'),
  /** The client presented no trusted certificate. Use the control socket, or send the request from a member. */
  NOT_AUTHORIZED: entry(403, 'not authorized'),
  AUTHENTICATION_FAILED: entry(403, 'Failed to authenticate request: {reason}'),
  /**
   * The management credential is missing, invalid, expired or revoked. Run `microctl console`, or create an API token.
   */
  UNAUTHENTICATED: entry(401, '{reason}'),
  SCOPE_MISSING: entry(
    403,
    'This request requires the scope "{scope}"',
    'use a credential that has it',
  ),
  HOST_NOT_ALLOWED: entry(
    421,
    'The management server does not serve the host {host}',
    'use an IP address, install a certificate for the name, or add it to the option management.hostNames or to MICROCLUSTER_MANAGEMENT_HOST_NAMES',
  ),
  CROSS_ORIGIN_REQUEST: entry(
    403,
    "A page of another origin cannot use the application's login on the management server",
    'send an API token instead',
  ),
  AUTHENTICATOR_FAILED: entry(
    503,
    'The application could not check the login',
    'see the log of this member, or log in with `microctl console`',
  ),
  TOO_MANY_ATTEMPTS: entry(
    429,
    'Too many failed attempts from this address: {reason}',
    'a valid credential is still accepted',
  ),
  TOO_MANY_LOGINS: entry(429, 'Too many {what}; retry in {seconds} s'),
  SHUTTING_DOWN: entry(503, 'Daemon is shutting down'),
  /** The member's database is not open. */
  DATABASE_NOT_OPEN: entry(503, '{reason}'),
  // Reading a request
  MALFORMED_URL: entry(400, 'The path of the request is not a valid percent-encoded path'),
  MALFORMED_BODY: entry(400, 'Failed to read the request body: {reason}'),
  BODY_TOO_LARGE: entry(413, 'The request body is larger than the {limit} bytes allowed here'),
  // The database tunnel
  INVALID_DQLITE_VERSION: entry(400, 'Invalid dqlite version: {reason}'),
  INVALID_UPGRADE_HEADER: entry(400, 'Missing or invalid upgrade header'),
  // Listeners
  SOCKET_ALREADY_RUNNING: entry(500, 'Unix socket at "{path}" is already running'),
  LISTENER_ALREADY_RUNNING: entry(
    500,
    '"{network}" listener with address "{address}" is already running',
  ),
  LISTEN_FAILED: entry(500, 'Failed to listen on https socket: {reason}'),
  SOCKET_LISTEN_FAILED: entry(500, 'Failed to listen on unix socket "{path}": {reason}'),
  SOCKET_GROUP_UNKNOWN: entry(
    500,
    'The group "{group}" of the control socket does not exist',
    'create it, or configure another group',
  ),
  LISTENER_NAME_TAKEN: entry(500, 'A listener named "{name}" is already open', 'close it first'),
  LISTENER_UNKNOWN: entry(500, 'No listener named "{name}" is open'),
  INVALID_LISTEN_ADDRESS: entry(
    400,
    'The address "{address}" cannot be listened on',
    'use ip:port, with IPv6 in brackets',
  ),
  INVALID_KEY_PAIR: entry(
    400,
    'The certificate and key for the listener "{name}" cannot be used: {reason}',
  ),
  LISTEN_REFUSED: entry(
    500,
    'app.listen() is not used with MicroclusterAdapter: the daemon opens the listeners itself',
    'call app.init() and configure addresses in MicroclusterModule',
  ),
  METRICS_LISTEN_FAILED: entry(
    500,
    'Failed to serve the metrics at "{address}": {reason}',
    'choose another address in the option "metrics"',
  ),
  MANAGEMENT_LISTEN_FAILED: entry(
    500,
    'Failed to open the management server at "{address}": {reason}',
    'choose another address with the option management.address or --management-address',
  ),
  // Placing controllers on listeners
  CONTROLLER_UNPLACED: entry(
    500,
    'The controller route {route} is served by no listener',
    'declare a public server in MicroclusterModule, tag its class with @CoreApi(), @ServeUnix() or @Server(), or list it in the resources of a server',
  ),
  ROUTES_UNPLACED: entry(
    500,
    'The routes {routes} belong to no controller and are served by no listener',
    'declare a public server in MicroclusterModule, place them with assignPath() of the adapter, or remove the code that registers them',
  ),
  GATEWAY_UNPLACED: entry(
    500,
    'The gateway {gateway} is served by no listener',
    'declare a public server in MicroclusterModule, or tag its class with @CoreApi(), @ServeUnix() or @Server()',
  ),
  GATEWAY_CONFLICT: entry(
    500,
    'The gateways {gateway} and {other} share their clients at "{path}", but are tagged for different callers',
    'give both the same tags, or move one of them to another path',
  ),
  DATABASE_TWICE: entry(
    500,
    "TypeOrmModule.forRoot() opens a second database in addition to the cluster's",
    'remove it, or give it a name if the application needs both',
  ),
  APPLICATION_INCOMPLETE: entry(
    503,
    'A plugin of the application could not be loaded',
    "see this member's log for details",
  ),
  PLACEMENT_CONTRADICTION: entry(
    500,
    'The settings of the controller {controller} contradict each other: {reason}',
  ),
  ROUTE_CONFLICT: entry(
    500,
    'The route {method} {path} of {second} conflicts with {first} on the listener "{listener}"',
  ),
  RESERVED_PATH: entry(
    500,
    'The route {method} {path} of {route} conflicts with reserved namespace "/core"',
  ),
  // Additional servers
  /** The settings of an additional server are invalid. */
  SERVER_SETTINGS: entry(400, '{reason}'),
  SERVER_ROUTE_CONFLICT: entry(
    500,
    'Endpoint "{path}" from server "{second}" conflicts with another endpoint from server "{first}" ({method} of {firstHandler} and {secondHandler})',
  ),
  SERVER_RESERVED_PATH: entry(
    500,
    'Endpoint from server "{server}" conflicts with reserved namespace "/core" ({method} {path} of {route})',
  ),
  // Lifecycle and engine
  NOT_READY: entry(503, 'Daemon is not ready yet'),
  NOT_INITIALISED: entry(503, 'Database is not yet initialized'),
  BUSY_MEMBERSHIP: entry(
    503,
    'Another membership change is in progress on this member',
    'try again when it has finished',
  ),
  HOOK_TIMEOUT: entry(
    503,
    'The hook "{hook}" did not finish within {limitMs} ms and was abandoned',
  ),
  EVENTS_TOO_SLOW: entry(
    503,
    'The client reads events more slowly than they occur',
    'reconnect with the ID of the last event received',
  ),
  TOO_MANY_EVENT_STREAMS: entry(
    503,
    'This member already serves {limit} event streams',
    'close one of them, or connect to another member',
  ),
  ENGINE_CANNOT_JOIN: entry(
    400,
    'This member uses the embedded sqlite engine, which cannot have peers',
    'start it with engine "dqlite" to join or form a cluster',
  ),
  ENGINE_HAS_NO_PEERS: entry(
    400,
    'This member uses the embedded sqlite engine, which has no peers',
    'start it with engine "dqlite" first',
  ),
  ENGINE_MISMATCH: entry(
    500,
    'The state in {directory} belongs to the engine "{recorded}" but "{wanted}" was requested',
    'start with the recorded engine',
  ),
  /** Its state was moved aside. */
  MEMBER_REMOVED: entry(
    500,
    'The cluster removed the member "{name}" while it was offline',
    'it can join again with a new token',
  ),
  /** The member's data is unchanged, and you can start it with its old address. */
  MOVE_REJECTED: entry(409, 'Cannot move the member "{name}" from {from} to {to}: {reason}'),
  ADDRESS_GONE: entry(
    500,
    'This machine no longer has the address {address} of its member',
    'set the new address with --address, MICROCLUSTER_ADDRESS or the option address, or set ":{port}" to follow the IP of this machine. If the machine is a clone, start it with an empty state directory',
  ),
  NO_OWN_ADDRESS: entry(
    503,
    'The configured address has no host, and this machine has no route to the other members from which to take one',
    'check the network, or configure an address with a host',
  ),
  INCOMPATIBLE_DEPENDENCY: entry(
    500,
    'The installed version of {dependency} is not compatible with @microcluster/nest: {api} is missing or has changed. Install the version of {dependency} that last worked, or upgrade @microcluster/nest',
  ),
  /**
   * The file is [damaged](../troubleshooting.md#damaged-files) or was edited by hand. Restore the
   * previous file. To rotate `server.crt`, use `microctl certificates renew`.
   */
  STATE_FILE_UNREADABLE: entry(500, '{file} cannot be read: {reason}'),
  /** Writes resume automatically when you [free some space](../troubleshooting.md#full-disks). */
  DISK_FULL: entry(
    507,
    'The file system of {directory} has only {free} MiB left, of which {minimum} MiB are kept free, so writes are rejected',
    'delete what is not needed, or enlarge it',
  ),
  MEMORY_FULL: entry(
    507,
    'The database has {database} MiB, for which a member needs {needed} MiB of memory, but this member has only {reachable} MiB, so inserts are rejected',
    'delete what is not needed, or give the members more memory',
  ),
  /** See [Release the space of deleted data](../operate/capacity.md#release-the-space-of-deleted-data). */
  CANNOT_COMPACT: entry(409, 'Cannot compact the database: {reason}'),
  NO_ROOM_TO_COMPACT: entry(
    507,
    'A compaction needs {needed} MiB of {resource} on {member}, but only {free} MiB are free',
    'free some there, or delete more data first',
  ),
  CANNOT_VERIFY: entry(409, 'Cannot verify the database: {reason}'),
  /** See [Continue with damaged data](../operate/disk-faults.md#continue-with-damaged-data). */
  DATABASE_DAMAGED: entry(
    500,
    'The database is damaged, and no other member has a copy ({damage})',
    'check the disk. Then bootstrap a new cluster and restore a backup, or continue with the readable data: "microctl cluster edit --discard-damaged-data"',
  ),
  /** See [Continue with damaged data](../operate/disk-faults.md#continue-with-damaged-data). */
  RECOVERY_SOURCE_DAMAGED: entry(
    409,
    "This member's database is damaged: {loss} Nothing was changed. Recover from an intact member, or {otherwise}.",
  ),
  // Leadership transfer
  MEMBER_UNKNOWN: entry(404, 'There is no member {name}; the members are {names}'),
  NO_SUCCESSOR: entry(409, 'Cannot transfer leadership: {reason}'),
  TRANSFER_FAILED: entry(
    503,
    '"{name}" did not become the leader',
    'it may be behind or cut off, or another change may be in progress. Try again, or choose another voter',
  ),
  // Recovery
  /**
   * This member has newer data than the archive. [Recover from it, or discard that data](../operate/recover.md).
   *
   * @message Refusing to load ...: the log of ... ends at ..., but the archive ends at ...
   */
  RECOVERY_ARCHIVE_STALE: entry(
    409,
    'Refusing to load {file}: the log of "{name}" ends at {memberPosition}, but the archive ends at {archivePosition}. Nothing was changed. Recover from "{name}", unless "microctl cluster list --local" shows a higher position on another member: stop all daemons, delete this archive, run "microctl --state-dir {stateDir} cluster edit" with the same changes, and copy the new archive to the other members. To discard the newer data instead, run "microctl --state-dir {stateDir} cluster load --discard-newer-data".',
  ),
  /**
   * The member and the archive each have data that the other lacks. [Back up both, and choose
   * one](../operate/recover.md).
   *
   * @message Refusing to load ...: ... they have diverged since an earlier recovery
   */
  RECOVERY_ARCHIVE_DIVERGED: entry(
    409,
    'Refusing to load {file}: the log of "{name}" ends at {memberPosition}, the archive ends at {archivePosition}, and they have diverged since an earlier recovery, so each has entries that the other lacks. Nothing was changed. Stop all daemons, and save the data of "{name}" with "microctl --state-dir {stateDir} backup". To keep the data of the archive, run "microctl --state-dir {stateDir} cluster load --discard-newer-data". To recover from "{name}" instead, delete this archive, run "microctl --state-dir {stateDir} cluster edit", and copy the new archive to the other members.',
  ),
  // The doctor
  REPAIR_NOT_OFFERED: entry(
    404,
    'The doctor does not offer this repair',
    'the problem is resolved or has changed; diagnose the cluster again',
  ),
  // Generic codes
  /** The request is invalid. */
  BAD_REQUEST: entry(400, '{reason}'),
  /** The request is not allowed. */
  FORBIDDEN: entry(403, '{reason}'),
  RECORD_NOT_FOUND: entry(404, '{what} not found'),
  /** The request conflicts with the current state. */
  CONFLICT: entry(409, '{reason}'),
  /** The request cannot be served at the moment. */
  UNAVAILABLE: entry(503, '{reason}'),
  /** Any other failure. */
  FAILED: entry(500, '{reason}'),
} as const satisfies Record<string, CatalogEntry>;

/** Stable, machine-readable name of an error of the framework. */
export type MicroclusterErrorCode = keyof typeof MICROCLUSTER_ERRORS;

type Placeholders<T extends string> = T extends `${string}{${infer Name}}${infer Rest}`
  ? Name | Placeholders<Rest>
  : never;

/** The parameters that the message template of `C` needs. */
export type MicroclusterErrorParameters<C extends MicroclusterErrorCode> = {
  readonly [K in Placeholders<(typeof MICROCLUSTER_ERRORS)[C]['template']>]:
    | string
    | number
    | bigint;
};
