/** Validates the daemon's options and applies defaults. Reports one message per invalid field. */
import { Logger, type LoggerService } from '@nestjs/common';
import { z } from 'zod';
import { ConfigurationError } from '../errors/expected-failure.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import type { EventLogger } from '../errors/log-events.js';
import { eventLogger } from '../logging/event-logger.js';
import { Address, DEFAULT_PORT, isSocketPath } from '../protocol/address.js';
import { stateDirectoryPath } from '../protocol/operator-input/state-path.js';
import { quoted } from '../protocol/operator-input/typed-word.js';
import { backupOptions, parseBackups, type ParsedBackups } from './backup-settings.js';
import type {
  EngineName,
  DynamicSettings,
  StaticDaemonArgs,
  TypeormArgs,
} from './daemon-settings.js';
import {
  formationOptions,
  parseFormation,
  type Founder,
  type ParsedFormation,
} from './formation-settings.js';
import { findIgnoredSettings, type IgnoredSetting } from './ignored-settings.js';
import { DEFAULT_VOTERS, layoutSettings, VOTER_COUNTS } from './layout-settings.js';
import {
  managementOptions,
  parseManagement,
  type ParsedManagement,
} from './management-settings.js';
import { parseMemberAddresses, type MemberAddresses } from './member-addresses.js';
import type { Routes } from './network-routes.js';
import { typeormOptions } from './typeorm-options.js';
import { parseVirtualAddress, rejectSharedAddress } from './virtual-address-settings.js';

/** The injection token of {@link ParsedDaemonArgs}. */
export const DAEMON_ARGS = Symbol.for('@microcluster/nest:daemon-args');

/** The default per listener. That many connections take about 50 MB. */
export const MAX_UNTRUSTED_CONNECTIONS = 1_024;

/** The options before validation, including those that only the module and tests add. */
export interface UnparsedDaemonArgs extends StaticDaemonArgs, Omit<DynamicSettings, 'servers'> {
  /** Hook functions by name. Default: none. */
  readonly hooks?: object;
  /** Only in tests: the `ip:port` to which the management server is moved, if it is enabled. Default: none. */
  readonly moveManagementTo?: string;
  /** Only in tests. Default: none. */
  readonly routes?: Routes;
}

/** The options with all defaults applied. All durations are in milliseconds. */
export interface ParsedDaemonArgs extends PlainArgs, ConvertedArgs {}

type Validated = z.output<typeof settings>;

/** The options that have the type that the schema gives them. */
type PlainArgs = {
  readonly [Name in keyof Omit<Validated, keyof ConvertedArgs | 'extensionsSchema'>]: Readonly<
    Validated[Name]
  >;
};

/** The options that `parseDaemonArgs` adds, or whose type it changes, after the validation. */
interface ConvertedArgs extends MemberAddresses {
  readonly failureDomain: bigint;
  /** Without the defaults of libraries. `ManagementServer` has the settings in force. */
  readonly management: ParsedManagement;
  readonly backups: ParsedBackups | undefined;
  /** `undefined` if neither the options nor the environment name the founders. */
  readonly formation: ParsedFormation | undefined;
  /** The IP that keepalived moves between the members. */
  readonly virtualAddress?: string | undefined;
  readonly ignoredSettings?: readonly IgnoredSetting[];
  readonly typeorm: TypeormArgs;
  /** Hook functions by name. */
  readonly hooks: object;
  readonly logger: EventLogger;
  readonly entities: NonNullable<StaticDaemonArgs['entities']>;
  /** From the option `migrations` or its alias `extensionsSchema`. */
  readonly migrations: NonNullable<StaticDaemonArgs['migrations']>;
  readonly apiExtensions: readonly string[];
  readonly servers: NonNullable<StaticDaemonArgs['servers']>;
  /** Only in tests. */
  readonly routes?: Routes;
}

const milliseconds = (minimum: number, maximum: number) =>
  z
    .number({ error: `must be a number of milliseconds from ${minimum} to ${maximum}` })
    .int({ error: 'must be a whole number of milliseconds' })
    .min(minimum, { error: `must be at least ${minimum} ms` })
    .max(maximum, { error: `must be at most ${maximum} ms` });

const hour = 3_600_000;

const flag = z.boolean({ error: 'must be true or false' });

/** The elements are validated later, by TypeORM or when controllers are assigned to listeners. */
const listOf = (what: string) => z.array(z.unknown(), { error: `must be an array of ${what}` });

const listenAddress = z
  .string({ error: 'must be a literal IP address and port such as 10.0.0.1:8443' })
  .refine(
    (text) => Address.tryParse(text, { defaultPort: DEFAULT_PORT, literal: true }) !== undefined,
    {
      error: 'must be a literal IP address and port such as 10.0.0.1:8443',
    },
  );

/** The path of a unix socket. `declareServers` checks whether the server may use one. */
const socketPath = z.string().refine(isSocketPath);

const settings = z.object({
  stateDir: z
    .string({
      error: 'must name a directory: set this option or the environment variable STATE_DIR',
    })
    .min(1, {
      error: 'must name a directory: set this option or the environment variable STATE_DIR',
    }),
  version: z
    .string({ error: "must be the application's version" })
    .min(1, { error: "must be the application's version" }),
  socketGroup: z
    .string({ error: 'must be the name of a group' })
    .min(1, { error: 'must be the name of a group' })
    .optional(),
  address: z.string({ error: 'must be ip:port or host:port' }).optional(),
  listenAddress: z.string({ error: 'must be ip or ip:port' }).optional(),
  preInitListenAddress: listenAddress.optional(),
  allowPreInitCertificateChanges: flag.default(false),
  servers: z
    .record(
      z.string(),
      z.looseObject({
        serverConfig: z
          .object(
            { address: z.literal('').or(socketPath).or(listenAddress) },
            { error: 'must be an object with an address' },
          )
          .optional(),
        drainConnectionsTimeout: milliseconds(0, hour).optional(),
        coreApi: flag.optional(),
        preInit: flag.optional(),
        serveUnix: flag.optional(),
        dedicatedCertificate: flag.optional(),
        public: flag.optional(),
        tls: flag.optional(),
        resources: listOf('controllers').optional(),
      }),
      { error: 'must map names to settings' },
    )
    .optional(),
  heartbeatIntervalMs: milliseconds(100, hour).default(10_000),
  /** `undefined` if neither the options nor the environment select an engine. */
  engine: z.enum(['dqlite', 'sqlite'], { error: "must be 'dqlite' or 'sqlite'" }).optional(),
  networkLatencyMs: milliseconds(1, 60_000).default(200),
  voters: z.literal(VOTER_COUNTS, { error: 'must be 3, 5 or 7' }).default(DEFAULT_VOTERS),
  witness: flag.default(false),
  failureDomain: z
    .number({ error: 'must be a whole number from 0' })
    .int({ error: 'must be a whole number from 0' })
    .min(0, { error: 'must be a whole number from 0' })
    .default(0),
  drainConnectionsTimeout: milliseconds(0, hour).default(0),
  updateTrialTimeout: milliseconds(0, hour).default(600_000),
  maxUntrustedConnections: z
    .number({ error: 'must be a whole number from 16 to 1,000,000' })
    .int({ error: 'must be a whole number from 16 to 1,000,000' })
    .min(16, { error: 'must be a whole number from 16 to 1,000,000' })
    .max(1_000_000, { error: 'must be a whole number from 16 to 1,000,000' })
    .default(MAX_UNTRUSTED_CONNECTIONS),
  timeouts: z
    .object({
      request: milliseconds(100, hour).default(30_000),
      statement: milliseconds(100, hour).default(20_000),
      stall: milliseconds(1_000, hour).default(60_000),
      ready: milliseconds(1_000, hour).default(120_000),
      probe: milliseconds(50, hour).default(2_000),
      handover: milliseconds(0, hour).default(10_000),
    })
    .prefault({}),
  metrics: z
    .object({
      /** `undefined` if metrics have no dedicated listener. */
      address: z
        .string({ error: 'must be ip:port, or :port for loopback' })
        .transform((text) => (text.startsWith(':') ? `127.0.0.1${text}` : text))
        .refine((text) => Address.tryParse(text, { literal: true }) !== undefined, {
          error: 'must be ip:port, or :port for loopback',
        })
        .optional(),
      coreApi: z.boolean({ error: 'must be true or false' }).default(false),
    })
    .prefault({}),
  management: managementOptions.optional(),
  formation: formationOptions.optional(),
  typeorm: typeormOptions.optional(),
  entities: listOf('entities').optional(),
  migrations: listOf('migration classes or functions').optional(),
  extensionsSchema: listOf('migration classes or functions').optional(),
  apiExtensions: z.array(z.string(), { error: 'must be an array of names' }).optional(),
  hooks: z.custom<object>(areHooks, { error: 'must be an object of functions' }).optional(),
  logger: z
    .custom<LoggerService>(isLogger, { error: 'must have the methods log, warn and error' })
    .optional(),
  minimumFreeBytes: z
    .number({ error: 'must be a number of bytes from 0 to 2^40' })
    .int({ error: 'must be a whole number of bytes' })
    .min(0, { error: 'must be at least 0 bytes' })
    .max(2 ** 40, { error: 'must be at most 2^40 bytes' })
    .default(64 * 1024 * 1024),
  poolSize: z
    .int({ error: 'must be a whole number from 1 to 64' })
    .min(1, { error: 'must be at least 1' })
    .max(64, { error: 'must be at most 64' })
    .optional(),
  backups: backupOptions.optional(),
});

/** Accepts a plain object or a class instance. */
function areHooks(value: unknown): boolean {
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((hook: unknown) => hook === undefined || typeof hook === 'function')
  );
}

function isLogger(value: unknown): boolean {
  return (
    typeof value === 'object' &&
    value !== null &&
    ['log', 'warn', 'error'].every((name) => typeof Reflect.get(value, name) === 'function')
  );
}

/**
 * Validates the application's options and applies defaults.
 *
 * @param environment the source of `STATE_DIR`, `SOCKET_GROUP` and the `MICROCLUSTER_` variables
 * @param recorded the name and address in the state directory, if it holds a member
 * @throws TypeError that lists every invalid field with its expected value
 * @throws InvalidValueError if the path of the state directory is evidently a mistake, or an address is invalid
 */
export function parseDaemonArgs(
  args: UnparsedDaemonArgs,
  environment: NodeJS.ProcessEnv = process.env,
  recorded?: Founder,
): ParsedDaemonArgs {
  const parsed = settings.safeParse({
    ...args,
    stateDir: args.stateDir ?? environment['STATE_DIR'],
    socketGroup: args.socketGroup ?? (environment['SOCKET_GROUP'] || undefined),
    engine: args.engine ?? engineIn(environment),
    ...layoutSettings(args, environment),
  });
  // A value may break several rules of its field. Only the first is reported.
  const problems = new Map<string, string>();
  for (const { path: field, message } of parsed.error?.issues ?? []) {
    const name = field.join('.');
    if (!problems.has(name)) problems.set(name, message);
  }
  if (args.migrations !== undefined && args.extensionsSchema !== undefined) {
    problems.set('migrations', 'and extensionsSchema are the same option, so set only migrations');
  }
  if (!parsed.success || problems.size > 0) {
    const details = [...problems].map(([name, message]) => `${name} ${message}`);
    throw new ConfigurationError(`Invalid options for MicroclusterModule: ${details.join('; ')}`);
  }
  const { extensionsSchema: _alias, ...data } = parsed.data;
  const addresses = parseMemberAddresses(data, environment);
  const formation = parseFormation(data.formation, environment, {
    ...addresses,
    engine: data.engine,
    recorded,
  });
  const backups = parseBackups(data.backups, environment);
  const virtualAddress = parseVirtualAddress(environment);
  rejectSharedAddress(virtualAddress, [
    addresses.address ?? formation?.address ?? recorded?.address,
    addresses.listenAddress,
    ...(formation?.founders.map(({ address }) => address) ?? []),
  ]);
  return {
    ...data,
    stateDir: stateDirectoryPath(data.stateDir),
    ...addresses,
    address: formation?.address ?? addresses.address,
    preInitListenAddress: canonical(data.preInitListenAddress),
    backups,
    formation,
    virtualAddress,
    ignoredSettings: findIgnoredSettings(args, environment, { formation, backups, virtualAddress }),
    failureDomain: BigInt(data.failureDomain),
    metrics: { ...data.metrics, address: data.metrics.address },
    management: {
      ...parseManagement(data.management, environment),
      ...(args.moveManagementTo !== undefined && { movedTo: args.moveManagementTo }),
    },
    typeorm: args.typeorm ?? {},
    hooks: args.hooks ?? {},
    logger: eventLogger(args.logger ?? new Logger('Daemon'), {
      exactFields: args.logger !== undefined,
    }),
    entities: args.entities ?? [],
    migrations: args.migrations ?? args.extensionsSchema ?? [],
    apiExtensions: args.apiExtensions ?? [],
    servers: args.servers ?? {},
    ...(args.routes !== undefined && { routes: args.routes }),
  };
}

/**
 * Reads the engine from the environment, ignoring case.
 *
 * @throws InvalidValueError if there is no engine of that name
 */
function engineIn({ MICROCLUSTER_ENGINE: text = '' }: NodeJS.ProcessEnv): EngineName | undefined {
  const name = text.trim().toLowerCase();
  if (name === '') return undefined;
  if (name === 'dqlite' || name === 'sqlite') return name;
  throw new InvalidValueError(`MICROCLUSTER_ENGINE is ${quoted(text)}; set it to dqlite or sqlite`);
}

/** The canonical form of an address. The port defaults to 8443 (protocol.md, "Listeners"). */
function canonical(address: string | undefined): string | undefined {
  return address === undefined
    ? undefined
    : Address.parse(address, { defaultPort: DEFAULT_PORT }).toString();
}
