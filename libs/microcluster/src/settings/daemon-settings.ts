/**
 * The options of a daemon. `module/daemon-args.ts` adds the hooks. These comments generate
 * `docs/reference/daemon-args.md`.
 */
import type { LoggerService, Type } from '@nestjs/common';
import type { DqliteDataSourceOptions } from '@microcluster/dqlite';
import type { EntitySchema, MigrationInterface } from 'typeorm';
import type { S3Connection } from './s3-options.js';
import type { SchemaUpdate } from './schema-update.js';

/** The database engine that stores the cluster's data. */
export type EngineName = 'dqlite' | 'sqlite';

/** The address of an additional listener. */
export interface ServerListenConfig {
  /**
   * A literal `ip:port`, with an IPv6 address in brackets. The port defaults to 8443. A public server also accepts the
   * absolute path of a unix socket, which every user on the machine can then connect to.
   */
  readonly address: string;
}

/** The settings of a server that a `forRootAsync` factory can provide. */
export interface ServerSettings {
  /**
   * The listener's default address, which `microctl cluster open-server` can override. Without an address, the listener
   * stays closed. Cannot be combined with `coreApi`.
   */
  readonly serverConfig?: ServerListenConfig;
  /**
   * Generates a self-signed certificate for the listener, stored in `certificates/<name>.crt` and `.key`. Otherwise,
   * the listener presents a key pair that you put there, or else the Core API's certificate. Cannot be combined with
   * `coreApi`. Default `false`.
   */
  readonly dedicatedCertificate?: boolean;
  /**
   * How long in-flight requests have to finish when the listener closes, in milliseconds, 0 to 3,600,000. With 0, they
   * are aborted immediately. Default: 30,000 for a public server, otherwise 0.
   */
  readonly drainConnectionsTimeout?: number;
  /**
   * While a new writer would wait longer than this for the write lock, a public server rejects the excess of requests
   * with 503, in milliseconds, 100 to 3,600,000. `GET`, `HEAD`, `OPTIONS` and routes with `@AllowedDuringOverload()` are
   * exempt. Default: none, so requests wait until their statements time out.
   */
  readonly maxWriteWaitMs?: number;
}

/** One entry of {@link DaemonArgs.servers}: a group of controllers and the listeners that serve them. */
export interface ServerArgs extends ServerSettings {
  /** Serves the resources on the Core API listener instead of a dedicated listener. Default `false`. */
  readonly coreApi?: boolean;
  /** Also serves the resources before this member is bootstrapped or joined. Default `false`. */
  readonly preInit?: boolean;
  /** Also serves the resources on the control socket. Requires `coreApi`. Default `false`. */
  readonly serveUnix?: boolean;
  /**
   * Serves the application to any client, as plain Nest on Fastify does. This includes every controller that no
   * decorator or other server claims, GraphQL, static files, documentation pages and gateways. Clients need no
   * certificate, and responses have no envelope. Cannot be combined with `coreApi`. Default `false`.
   */
  readonly public?: boolean;
  /**
   * With `false`, a public server serves plain HTTP, for a proxy that terminates TLS. Default `true`, except on a unix
   * socket.
   */
  readonly tls?: boolean;
  /**
   * The server's controllers, besides those with `@Server(name)`. Declare them in your modules too. Only a public
   * server may have none. Default: none.
   */
  readonly resources?: readonly Type[];
}

/** Timeouts, in milliseconds. A longer timeout tolerates slower machines, and a shorter one fails sooner. */
export interface DaemonTimeouts {
  /**
   * The timeout of a request between members, 100 to 3,600,000. Default 30,000. A forwarded request or
   * [a hook](hooks.md#time-limits) can take longer, and fails only if its member does not respond for this long.
   */
  readonly request?: number;
  /**
   * The timeout of a statement that sets no deadline, including waits in a queue or for an election, 100 to 3,600,000.
   * Default 20,000, which allows three elections at the default `networkLatencyMs`. It is shorter than `request`, so
   * that a forwarded request returns the actual error.
   */
  readonly statement?: number;
  /**
   * How long the database process may be unresponsive before it is restarted, 1,000 to 3,600,000. Default 60,000. It
   * also limits how long the leader may leave a committed entry unapplied.
   */
  readonly stall?: number;
  /**
   * How long the database may take to become ready after a start, bootstrap or join, 1,000 to 3,600,000. Default
   * 120,000. A restarting member without a quorum then exits, unless it has a management server or a virtual address.
   */
  readonly ready?: number;
  /** The timeout for checking whether a member is alive, 50 to 3,600,000. Default 2,000. */
  readonly probe?: number;
  /** The timeout for transferring leadership and the voter role at shutdown, 0 to 3,600,000. Default 10,000. */
  readonly handover?: number;
}

/** Where to serve metrics in addition to the control socket (`docs/operate/monitor.md`). */
export interface MetricsArgs {
  /**
   * Serves `/metrics` and the probes at this `ip:port` over plain HTTP, without authentication. `:port` listens on
   * `127.0.0.1`. Default: none.
   */
  readonly address?: string;
  /** Serves `/core/1.0/metrics` to trusted clients on the Core API listener. Default `false`. */
  readonly coreApi?: boolean;
}

/** The listener for people and scripts (`docs/operate/console.md`). */
export interface ManagementArgs {
  /**
   * `ip:port`, or `:port` for all interfaces, with TLS. `http://127.0.0.1:port` serves plain HTTP, on loopback only.
   * Port 0 selects a free port, and `off` disables the server. Default: the environment variable
   * `MICROCLUSTER_MANAGEMENT_ADDRESS`, or else a library's default, such as the console's.
   */
  readonly address?: string;
  /**
   * The URL at which clients reach this member through a proxy. It may have a path prefix, which the proxy must strip.
   * Default: the environment variable `MICROCLUSTER_MANAGEMENT_URL`, or else a URL derived from `address`.
   */
  readonly url?: string;
  /**
   * Further DNS names and IP addresses for the `Host` header and the server's certificate. Default: the environment
   * variable `MICROCLUSTER_MANAGEMENT_HOST_NAMES`, separated by commas.
   */
  readonly hostNames?: readonly string[];
  /**
   * The IP addresses or networks of [the reverse proxies](../operate/console.md#run-behind-a-proxy) whose header
   * `X-Forwarded-For` names the client. Default: the environment variable `MICROCLUSTER_MANAGEMENT_TRUSTED_PROXIES`,
   * separated by commas, or else a library's default, or else none.
   */
  readonly trustedProxies?: readonly string[];
  /**
   * Lets [built-in users](../operate/users.md) log in with a password. Default: the environment variable
   * `MICROCLUSTER_MANAGEMENT_USERS`, or else a library's default, such as the console's, or else `false`.
   */
  readonly users?: boolean;
  /**
   * Lets a customer form the cluster on [the console's setup page](../operate/setup-page.md). It needs `users`. Default:
   * the environment variable `MICROCLUSTER_MANAGEMENT_SETUP`, or else the console's option, or else `false`.
   */
  readonly setup?: boolean;
  /**
   * The file with this machine's setup code. If it does not exist, the daemon generates a code. Default: the environment
   * variable `MICROCLUSTER_SETUP_CODE_FILE`.
   */
  readonly setupCodeFile?: string;
}

/** This member's backup settings. Each takes precedence over the one that an administrator stores in the cluster. */
export interface BackupSettings {
  /**
   * Keeps backups in the state directory: scheduled ones on a voter, and one before each migration and restore.
   * Default: `MICROCLUSTER_BACKUP_AUTOMATIC`, or else `true`, except in tests and in `microcluster dev`.
   */
  readonly automatic?: boolean;
  /**
   * A directory that receives this member's scheduled backups instead of the state directory. It is created if needed.
   * Prefer a separate disk. Default: `MICROCLUSTER_BACKUP_DIRECTORY`.
   */
  readonly directory?: string;
  /** [The bucket](daemon-args.md#backupss3) for the cluster's backups. It requires `recipients`. Default: the cluster's. */
  readonly s3?: BackupS3Settings;
  /**
   * The age public keys (`age1…`) for which the backups in `directory` and in S3 are encrypted. Each private key can
   * decrypt them. Default: `MICROCLUSTER_BACKUP_RECIPIENTS`, or else the cluster's key, or else no encryption.
   */
  readonly recipients?: readonly string[];
  /**
   * The time between two backups, in milliseconds, 1,000 to 31,536,000,000 (a year). Default:
   * `MICROCLUSTER_BACKUP_INTERVAL`, or else the cluster's time of day, or else 86,400,000 (a day).
   */
  readonly intervalMs?: number;
  /**
   * How many recent backups to keep in each destination, a whole number from 1 to 10,000. Default:
   * `MICROCLUSTER_BACKUP_KEEP`, or else the cluster's setting, or else 7.
   */
  readonly keep?: number;
  /**
   * For how many hours to also keep one backup each, a whole number from 0 to 10,000. Default:
   * `MICROCLUSTER_BACKUP_KEEP_HOURLY`, or else 0.
   */
  readonly keepHourly?: number;
  /**
   * For how many days (UTC) to also keep one backup each, a whole number from 0 to 10,000. Default:
   * `MICROCLUSTER_BACKUP_KEEP_DAILY`, or else 0.
   */
  readonly keepDaily?: number;
}

/** A bucket of Amazon S3 or of a compatible server. */
export interface BackupS3Settings extends S3Connection {
  /** `s3://BUCKET` or `s3://BUCKET/PREFIX`. The bucket must exist. Default: `MICROCLUSTER_BACKUP_S3_URL`. */
  readonly url?: string;
}

/** How machines form a cluster without an operator (`docs/operate/form-a-cluster.md`). */
export interface FormationSettings {
  /**
   * The name under which this machine joins. A member keeps its recorded name. Default: the environment variable
   * `MICROCLUSTER_NAME`, or else the short host name.
   */
  readonly name?: string;
  /**
   * The 1 to 15 machines that form the cluster, as addresses by name or as the text
   * `n1=10.0.0.1:8443,n2=10.0.0.2:8443`. Give every machine the same list. An unlisted machine joins the founders.
   * Default: the environment variable `MICROCLUSTER_FOUNDERS`, or else no formation.
   */
  readonly founders?: string | Readonly<Record<string, string>>;
  /**
   * The secret file from `microctl secret generate`. Required with `founders`. Default: the environment variable
   * `MICROCLUSTER_SECRET_FILE`.
   */
  readonly secretFile?: string;
  /**
   * Joins an existing cluster, but never forms one. Default: the environment variable `MICROCLUSTER_JOIN_ONLY`, or else
   * `false`.
   */
  readonly joinOnly?: boolean;
}

/** The type of a TypeORM option. */
type TypeormOption<Name extends keyof DqliteDataSourceOptions> = NonNullable<
  DqliteDataSourceOptions[Name]
>;

/** Options for TypeORM's data source. Options that would break the cluster are not listed here, and are rejected. */
export interface TypeormArgs {
  /** Adds the decorated entities of every `TypeOrmModule.forFeature()` to `entities`. Default `false`. */
  readonly autoLoadEntities?: boolean;
  /**
   * Where to store cached query results. `true` selects the table `query-result-cache`, which you must create in a
   * migration. Every member writes to that table through the leader. Default: none.
   */
  readonly cache?: TypeormOption<'cache'>;
  /**
   * The consistency level of the application's reads. By default, they are linearizable. `'leader'` skips the check
   * with a quorum, and `'local'` reads this member's copy, so both allow stale reads. `@Consistency()` and `withOptions()`
   * override it. It does not apply to credentials and locks.
   */
  readonly consistency?: 'leader' | 'linearizable' | 'local';
  /**
   * How stale a `'local'` read may be, in milliseconds from 0 to `Infinity`. Without a quorum, local reads keep working
   * for this long. Default 5000.
   */
  readonly maxStalenessMs?: number;
  /** A prefix for the table names of all entities. Default: none. */
  readonly entityPrefix?: string;
  /** Creates loaded entities without calling their constructors. Default `false`. */
  readonly entitySkipConstructor?: boolean;
  /**
   * How to treat `null` and `undefined` in a `where`: throw an error, ignore them, or match `NULL`. Default: throw an
   * error.
   */
  readonly invalidWhereValuesBehavior?: TypeormOption<'invalidWhereValuesBehavior'>;
  /** Wraps each `where` of a query builder in parentheses. Default `false`. */
  readonly isolateWhereStatements?: boolean;
  /**
   * What to log: `true` or `'all'`, or a list of `query`, `error`, `schema`, `warn`, `info` and `log`. Default:
   * nothing.
   */
  readonly logging?: TypeormOption<'logging'>;
  /** A TypeORM logger, or its name. Default: the console. */
  readonly logger?: TypeormOption<'logger'>;
  /** Logs statements that take longer than this as slow, in milliseconds from 0. Default 0, which disables it. */
  readonly maxQueryExecutionTime?: number;
  /** The naming strategy for tables and columns. Default: TypeORM's. */
  readonly namingStrategy?: TypeormOption<'namingStrategy'>;
  /** Loads relations with a `'join'`, or with a separate `'query'` each. Default `'join'`. */
  readonly relationLoadStrategy?: TypeormOption<'relationLoadStrategy'>;
  /**
   * Lets `transaction()` and `save()` share their commits with concurrent transactions, whose writes they can then read
   * before a quorum has stored them. Enable it only if no transaction passes what it reads to another system before it
   * has committed. Default `false`.
   */
  readonly sharedCommit?: boolean;
  /**
   * The database that the application was written for. Queries then give the result of that database, or fail. By
   * default, they behave as on SQLite.
   */
  readonly portedFrom?: 'postgres' | 'mysql';
  /**
   * The fragments that may run although their result can differ from that of the database in `portedFrom`. The error
   * `RESULT_MAY_DIFFER` has the text to add. Default: none.
   */
  readonly allowDifferences?: readonly string[];
  /** Classes decorated with `@EventSubscriber()`. Default: none. */
  readonly subscribers?: TypeormOption<'subscribers'>;
}

/** The settings that a `forRootAsync` factory can provide. */
export interface DynamicSettings {
  /**
   * This member's state directory, which is created if needed. The path of the control socket inside it is limited to
   * 107 bytes, or 103 on macOS. Default: the environment variable `STATE_DIR`.
   */
  readonly stateDir?: string;
  /** The application's version, as any non-empty string. `GET /core/1.0` reports it. */
  readonly version: string;
  /**
   * The group that may use the control socket. Its users have full control of the daemon. Without a group, only the
   * daemon's account and root may. Default: the environment variable `SOCKET_GROUP`.
   */
  readonly socketGroup?: string;
  /**
   * The `ip:port` or `host:port` at which the other members reach this one. The port defaults to 8443. Default: the
   * environment variable `MICROCLUSTER_ADDRESS`, or else the member's recorded address.
   */
  readonly address?: string;
  /**
   * The IP and port to listen on, if they differ from `address`, as behind NAT. The port defaults to that of `address`.
   * Default: the environment variable `MICROCLUSTER_LISTEN_ADDRESS`, or else `address`, or all interfaces if that is a
   * host name.
   */
  readonly listenAddress?: string;
  /** A literal `ip:port` to listen on until the member is bootstrapped or joined. Default: none. */
  readonly preInitListenAddress?: string;
  /**
   * Lets any client of the pre-init listener replace certificates with `PUT /core/1.0/cluster/certificates/{name}`, as
   * Go Microcluster does. Default `false`, which responds with 403.
   */
  readonly allowPreInitCertificateChanges?: boolean;
  /**
   * The interval of heartbeats and role checks, in milliseconds, 100 to 3,600,000. Default 10,000. A shorter interval
   * detects failures and applies trust and role changes sooner, but causes more traffic.
   */
  readonly heartbeatIntervalMs?: number;
  /**
   * The database engine. Default: the environment variable `MICROCLUSTER_ENGINE`, or else the engine that created the
   * state directory, or else `dqlite`.
   */
  readonly engine?: EngineName;
  /**
   * The expected one-way latency between members, in milliseconds, 1 to 60,000. Default 200. Followers replace a silent
   * leader after 8 times this value if most of them confirm the silence, and otherwise after 15 to 30 times. A higher
   * value tolerates longer stalls. A leader whose process has exited is replaced immediately.
   */
  readonly networkLatencyMs?: number;
  /**
   * How many members vote, an odd whole number from 3 to 7. A change takes effect when all members have it.
   * Default: the environment variable `MICROCLUSTER_VOTERS`, or else 3.
   */
  readonly voters?: number;
  /**
   * Whether this member only votes and stores the data, and runs none of the application's work: it opens no
   * additional server, and runs no route, hook, timer or job. It holds all data and keys. Default: the
   * environment variable `MICROCLUSTER_WITNESS`, or else `false`.
   */
  readonly witness?: boolean;
  /**
   * This member's failure domain, a whole number from 0. Roles are spread across domains, whose members may fail
   * together. Default: the environment variable `MICROCLUSTER_FAILURE_DOMAIN`, or else 0.
   */
  readonly failureDomain?: number;
  /**
   * How long in-flight requests on the control socket and the Core API listener have to finish at shutdown, in
   * milliseconds, 0 to 3,600,000. Default 0, which aborts them immediately.
   */
  readonly drainConnectionsTimeout?: number;
  /**
   * The timeout of the migrations' dry run before an upgrade, in milliseconds, 0 to 3,600,000. After a timeout, the
   * upgrade continues. 0 disables the dry run. Default 600,000.
   */
  readonly updateTrialTimeout?: number;
  /**
   * How many connections without a member certificate each network listener keeps open, including TLS handshakes, a
   * whole number from 16 to 1,000,000. At the limit, a new connection closes the one that has gone longest without a
   * new request. Default 1,024, which can take about 50 MB during a flood.
   */
  readonly maxUntrustedConnections?: number;
  /** Overrides the default [timeouts](#timeouts). */
  readonly timeouts?: DaemonTimeouts;
  /** Where to serve [metrics](#metrics). Default: only the control socket. */
  readonly metrics?: MetricsArgs;
  /** Opens the [management server](#management). Default: none, unless the environment or a library names an address. */
  readonly management?: ManagementArgs;
  /**
   * How many bytes to keep free on the state directory's file system, 0 to 2^40. Below this, writes other than
   * deletes are rejected. 0 disables the check, and the limit on the database's size. With a low value, a full disk
   * can prevent the member from starting.
   * Default 67,108,864 (64 MiB). At most a tenth of the file system is reserved.
   */
  readonly minimumFreeBytes?: number;
  /**
   * How many statements the application can run concurrently, a whole number from 1 to 64. The same limit applies
   * separately to streams, and to read transactions and query runners. Each holds one database connection. The writer
   * and the daemon have separate connections. Default 8, or 4 on the embedded engine.
   */
  readonly poolSize?: number;
  /** Configures [the backups](#backups). Default: one a day on each voter, in the state directory. */
  readonly backups?: BackupSettings;
  /**
   * [Forms or joins a cluster](#formation) without an operator. Default: none, unless the environment names the
   * founders.
   */
  readonly formation?: FormationSettings;
  /** Only in a `forRootAsync` factory: further settings of the declared servers, by name. Default: none. */
  readonly servers?: Readonly<Record<string, ServerSettings>>;
  /** Overrides the defaults of [TypeORM's data source](#typeorm). */
  readonly typeorm?: TypeormArgs;
  /** Receives the daemon's log events, as objects with an `event` field. Default: the application's logger. */
  readonly logger?: LoggerService;
}

/** The settings that must be known before Nest creates the application. */
export interface StaticDaemonArgs {
  /** The TypeORM entities of the replicated database. Default: none. */
  readonly entities?: readonly (Type | EntitySchema)[];
  /**
   * The application's migrations, in order: TypeORM migration classes or functions. Only append to this list. Mark one
   * with `expand()` or `contract()` to upgrade without an outage. Default: none.
   */
  readonly migrations?: readonly (Type<MigrationInterface> | SchemaUpdate)[];
  /**
   * The names of the application's API features, in order. Use lowercase letters, digits and `_`. All members must have
   * the same list, except for names marked with `expand()`. Only append to it. Default: none.
   */
  readonly apiExtensions?: readonly string[];
  /** Groups of controllers and the listeners that serve them, by unique name. Default: none. */
  readonly servers?: Readonly<Record<string, ServerArgs>>;
}
