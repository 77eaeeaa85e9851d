/** Every setting with its option, type, environment variable and flag. `--help` loads this file, so it imports little. */
import * as types from './setting-types.js';

export interface Setting {
  readonly type: types.SettingType;
  readonly required?: true;
  /** The variable that the module reads if the option is not set. */
  readonly variable?: string;
  /** Keeps the white space around the variable's value, so that a later error can point it out. */
  readonly verbatim?: true;
  /** A variable that only the standard flags read. */
  readonly flagVariable?: string;
  /** In Commander's syntax, such as `--state-dir <dir>`. */
  readonly flag?: string;
  readonly help?: string;
  /** The flag's heading in the help. */
  readonly heading?: string;
}

/** The default per listener. That many connections take about 50 MB. */
export const MAX_UNTRUSTED_CONNECTIONS = 1_024;

/** The settings by the path of their option, in the order of the help. `logs` is an option of `runDaemon`. */
export const SETTINGS = {
  ...section('Member', {
    stateDir: {
      type: types.nonEmpty(
        'must name a directory: set this option or the environment variable STATE_DIR',
      ),
      required: true,
      variable: 'STATE_DIR',
      verbatim: true,
      flag: '--state-dir <dir>',
      help: "directory for this member's state",
    },
    version: { type: types.nonEmpty("must be the application's version"), required: true },
    socketGroup: {
      type: types.nonEmpty('must be the name of a group'),
      variable: 'SOCKET_GROUP',
      verbatim: true,
      flag: '--socket-group <group>',
      help: 'group that owns the control socket',
    },
    address: {
      type: types.string('must be ip:port or host:port'),
      variable: 'MICROCLUSTER_ADDRESS',
      flag: '--address <address>',
      help: 'ip:port or host:port at which the other members reach this one',
    },
    listenAddress: {
      type: types.string('must be ip or ip:port'),
      variable: 'MICROCLUSTER_LISTEN_ADDRESS',
      flag: '--listen-address <address>',
      help: 'ip:port to listen on, if it differs from --address',
    },
    preInitListenAddress: { type: types.literalAddress },
    allowPreInitCertificateChanges: { type: types.boolean() },
    maxUntrustedConnections: {
      type: types.withDefault(types.wholeNumber(16, 1_000_000), MAX_UNTRUSTED_CONNECTIONS),
    },
  }),
  ...section('Database', {
    engine: { type: types.oneOf('dqlite', 'sqlite'), variable: 'MICROCLUSTER_ENGINE' },
    minimumFreeBytes: { type: types.withDefault(types.bytes, 64 * 1024 * 1024) },
    poolSize: { type: types.poolSize },
  }),
  ...section('Cluster layout', {
    voters: {
      type: types.voterCount,
      variable: 'MICROCLUSTER_VOTERS',
      flag: '--voters <number>',
      help: 'how many members vote: 3 (the default), 5 or 7',
    },
    failureDomain: {
      type: types.domainNumber,
      variable: 'MICROCLUSTER_FAILURE_DOMAIN',
      flag: '--failure-domain <number>',
      help: "the number of this member's rack or site (default: 0)",
    },
    witness: {
      type: types.boolean('. It must be 1 or 0.'),
      variable: 'MICROCLUSTER_WITNESS',
      flag: '--witness',
      help: "vote and store the data, but run none of the application's work",
    },
  }),
  ...section('Unattended formation', {
    'formation.founders': {
      type: types.founders,
      variable: 'MICROCLUSTER_FOUNDERS',
      flag: '--founders <list>',
      help: 'the machines that form the cluster, as name=address,name=address',
    },
    'formation.secretFile': {
      type: types.string('must be the path of a file'),
      variable: 'MICROCLUSTER_SECRET_FILE',
      flag: '--secret-file <file>',
      help: "file with the cluster's shared secret",
    },
    'formation.name': {
      type: types.string("must be this member's name"),
      variable: 'MICROCLUSTER_NAME',
      flag: '--name <name>',
      help: "this member's name (default: the short host name)",
    },
    'formation.joinOnly': {
      type: types.boolean(),
      variable: 'MICROCLUSTER_JOIN_ONLY',
      flag: '--join-only',
      help: 'join an existing cluster, but never form a new one',
    },
  }),
  ...section('Management server', {
    'management.address': {
      type: types.string(`must be text; ${types.MANAGEMENT_ADDRESS_RULE}`),
      variable: 'MICROCLUSTER_MANAGEMENT_ADDRESS',
      flag: '--management-address <address>',
      help: 'serve people and scripts at ip:port or :port with TLS, or at http://127.0.0.1:port; off disables it',
    },
    'management.url': {
      type: types.string('must be a URL'),
      variable: 'MICROCLUSTER_MANAGEMENT_URL',
      flag: '--management-url <url>',
      help: 'the URL at which clients reach it, if that is a proxy or a DNS name',
    },
    'management.hostNames': {
      type: types.list('must be an array of host names', ','),
      variable: 'MICROCLUSTER_MANAGEMENT_HOST_NAMES',
    },
    'management.trustedProxies': {
      type: types.list('must be an array of IP addresses or networks', ','),
      variable: 'MICROCLUSTER_MANAGEMENT_TRUSTED_PROXIES',
    },
    'management.users': {
      type: types.optionalBoolean(),
      variable: 'MICROCLUSTER_MANAGEMENT_USERS',
    },
    'management.setup': {
      type: types.optionalBoolean(),
      variable: 'MICROCLUSTER_MANAGEMENT_SETUP',
    },
    'management.setupCodeFile': {
      type: types.string('must be the path of a file'),
      variable: 'MICROCLUSTER_SETUP_CODE_FILE',
    },
  }),
  ...section('Monitoring', {
    'metrics.address': {
      type: types.metricsAddress,
      flagVariable: 'MICROCLUSTER_METRICS',
      flag: '--metrics <address>',
      help: 'serve metrics and probes over plain HTTP at ip:port; :port listens on loopback',
    },
    'metrics.coreApi': { type: types.boolean() },
    'logs.format': {
      type: types.oneOf('text', 'json'),
      flagVariable: 'MICROCLUSTER_LOG_FORMAT',
      flag: '--log-format <format>',
      help: 'text (the default), or json for one object per line',
    },
    'logs.level': {
      type: types.oneOf('info', 'verbose', 'debug'),
      flagVariable: 'MICROCLUSTER_LOG_LEVEL',
      flag: '--log-level <level>',
      help: 'info (the default), verbose or debug',
    },
  }),
  ...section('Timing', {
    heartbeatIntervalMs: {
      type: types.duration({ min: '100ms', max: '1h', default: '10s' }),
      flagVariable: 'MICROCLUSTER_HEARTBEAT',
      flag: '--heartbeat <duration>',
      help: 'time between heartbeats',
    },
    networkLatencyMs: {
      type: types.duration({ min: '1ms', max: '1m', default: '200ms' }),
      flagVariable: 'MICROCLUSTER_NETWORK_LATENCY',
      flag: '--network-latency <duration>',
      help: 'expected latency between members; a silent leader is replaced after 8 to 30 times this value',
    },
    'timeouts.ready': {
      type: types.duration({ min: '1s', max: '1h', default: '2m' }),
      flagVariable: 'MICROCLUSTER_READY_TIMEOUT',
      flag: '--ready-timeout <duration>',
      help: 'timeout for the database to become ready after a start, bootstrap or join',
    },
    'timeouts.request': {
      type: types.duration({ min: '100ms', max: '1h', default: '30s' }),
      flagVariable: 'MICROCLUSTER_REQUEST_TIMEOUT',
      flag: '--request-timeout <duration>',
      help: 'timeout for a request to another member',
    },
    'timeouts.probe': {
      type: types.duration({ min: '50ms', max: '1h', default: '2s' }),
      flagVariable: 'MICROCLUSTER_PROBE_TIMEOUT',
      flag: '--probe-timeout <duration>',
      help: 'timeout for checking whether a member is alive',
    },
    'timeouts.handover': {
      type: types.duration({ min: '0s', max: '1h', default: '10s' }),
      flagVariable: 'MICROCLUSTER_HANDOVER_TIMEOUT',
      flag: '--handover-timeout <duration>',
      help: 'timeout for transferring leadership and the voter role at shutdown',
    },
    'timeouts.stall': {
      type: types.duration({ min: '1s', max: '1h', default: '1m' }),
      flagVariable: 'MICROCLUSTER_STALL_TIMEOUT',
      flag: '--stall-timeout <duration>',
      help: 'how long the database process may be unresponsive before it is restarted',
    },
    'timeouts.statement': { type: types.duration({ min: '100ms', max: '1h', default: '20s' }) },
    drainConnectionsTimeout: {
      type: types.duration({ min: '0s', max: '1h', default: '0s' }),
      flagVariable: 'MICROCLUSTER_DRAIN_TIMEOUT',
      flag: '--drain-timeout <duration>',
      help: 'how long in-flight requests have to finish at shutdown',
    },
    updateTrialTimeout: { type: types.duration({ min: '0s', max: '1h', default: '10m' }) },
  }),
  ...section('Backups', {
    'backups.automatic': {
      type: types.optionalBoolean(),
      variable: 'MICROCLUSTER_BACKUP_AUTOMATIC',
    },
    'backups.directory': { type: types.directory, variable: 'MICROCLUSTER_BACKUP_DIRECTORY' },
    'backups.recipients': {
      type: types.list('must be an array of age public keys', /[\s,]+/),
      variable: 'MICROCLUSTER_BACKUP_RECIPIENTS',
    },
    'backups.intervalMs': {
      type: types.timeLimit({ min: '1s', max: '365d', default: '1d' }),
      variable: 'MICROCLUSTER_BACKUP_INTERVAL',
    },
    'backups.keep': {
      type: types.withDefault(types.wholeNumber(1, 10_000), 7),
      variable: 'MICROCLUSTER_BACKUP_KEEP',
    },
    'backups.keepDaily': {
      type: types.wholeNumber(0, 10_000),
      variable: 'MICROCLUSTER_BACKUP_KEEP_DAILY',
    },
    'backups.keepHourly': {
      type: types.wholeNumber(0, 10_000),
      variable: 'MICROCLUSTER_BACKUP_KEEP_HOURLY',
    },
    'backups.s3.url': {
      type: types.nonEmpty('must be a URL such as s3://bucket/prefix'),
      variable: 'MICROCLUSTER_BACKUP_S3_URL',
    },
    'backups.s3.endpoint': {
      type: types.nonEmpty('must be a URL such as https://s3.example.com'),
      variable: 'MICROCLUSTER_BACKUP_S3_ENDPOINT',
    },
    'backups.s3.addressingStyle': {
      type: types.custom((z) => z.enum(['path', 'virtual'], { error: 'must be path or virtual' })),
      variable: 'MICROCLUSTER_BACKUP_S3_ADDRESSING_STYLE',
    },
    'backups.s3.region': {
      type: types.nonEmpty('must name a region'),
      variable: 'MICROCLUSTER_BACKUP_S3_REGION',
    },
    'backups.s3.credentialsFile': {
      type: types.nonEmpty('must be the path of a file'),
      variable: 'MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE',
    },
    'backups.s3.requestTimeoutMs': {
      type: types.timeLimit({ min: '100ms', max: '1h', default: '2m' }),
    },
  }),
};

export const SETTING_ENTRIES = Object.entries<Setting>(SETTINGS);

function section<Table extends Record<string, Setting>>(heading: string, table: Table): Table {
  for (const setting of Object.values(table)) Object.assign(setting, { heading });
  return table;
}
