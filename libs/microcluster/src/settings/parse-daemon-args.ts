/** Validates the daemon's options and applies defaults. Reports one message per invalid field. */
import { Logger, type LoggerService } from '@nestjs/common';
import { z } from 'zod';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { EventLogger } from '../errors/log-events.js';
import { eventLogger } from '../logging/event-logger.js';
import { Address, DEFAULT_PORT, isSocketPath } from '../protocol/address.js';
import { stateDirectoryPath } from '../protocol/operator-input/state-path.js';
import { backupOptions, parseBackups, type ParsedBackups } from './backup-settings.js';
import type { DynamicSettings, StaticDaemonArgs, TypeormArgs } from './daemon-settings.js';
import {
  formationOptions,
  parseFormation,
  type Founder,
  type ParsedFormation,
} from './formation-settings.js';
import {
  findIgnoredSettings,
  rejectIgnoredVariables,
  type GivenOptions,
  type IgnoredSetting,
} from './ignored-settings.js';
import {
  managementOptions,
  parseManagement,
  type ParsedManagement,
} from './management-settings.js';
import { parseMemberAddresses } from './member-addresses.js';
import { isNearMiss } from './near-miss.js';
import type { Routes } from './network-routes.js';
import { withScriptAdvice } from './script-advice.js';
import { readSettings, schemaOf, schemasOf, type Settings } from './read-settings.js';
import { literalAddress, wholeNumber } from './setting-types.js';
import { typeormOptions } from './typeorm-options.js';
import { parseVirtualAddress, rejectSharedAddress } from './virtual-address-settings.js';

/** The injection token of {@link ParsedDaemonArgs}. */
export const DAEMON_ARGS = Symbol.for('@microcluster/nest:daemon-args');

/** The options before validation, including those that only the module and tests add. */
export interface UnparsedDaemonArgs
  extends StaticDaemonArgs, Omit<DynamicSettings, 'servers'>, GivenOptions {
  /** Hook functions by name. Default: none. */
  readonly hooks?: object;
  /** Only in tests: the `ip:port` to which the management server is moved, if it is enabled. Default: none. */
  readonly moveManagementTo?: string;
  /** Only in tests. Default: none. */
  readonly routes?: Routes;
  /** Only in tests and dry runs: accepts a state directory on tmpfs. Default `false`. */
  readonly allowTmpfs?: boolean;
}

/** The options with all defaults applied. All durations are in milliseconds. */
export interface ParsedDaemonArgs extends Omit<Settings<''>, 'failureDomain'> {
  readonly timeouts: Settings<'timeouts.'>;
  readonly metrics: Settings<'metrics.'>;
  readonly failureDomain: bigint;
  /** Without the defaults of libraries. `ManagementServer` has the settings in force. */
  readonly management: ParsedManagement;
  readonly backups: ParsedBackups;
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
  readonly migrations: NonNullable<StaticDaemonArgs['migrations']>;
  readonly apiExtensions: readonly string[];
  readonly servers: NonNullable<StaticDaemonArgs['servers']>;
  /** Only in tests. */
  readonly routes?: Routes;
  /** Only in tests and dry runs. */
  readonly allowTmpfs?: boolean;
}

const flag = z.boolean({ error: 'must be true or false' });

/** The elements are validated later, by TypeORM or when controllers are assigned to listeners. */
const listOf = (what: string) => z.array(z.unknown(), { error: `must be an array of ${what}` });

/** The path of a unix socket. `declareServers` checks whether the server may use one. */
const socketPath = z.string().refine(isSocketPath);

/** The table has the plain options. Those here hold code or other options. */
const schema = z.object({
  ...schemasOf(''),
  servers: z
    .record(
      z.string(),
      z.looseObject({
        serverConfig: z
          .object(
            { address: z.literal('').or(socketPath).or(schemaOf(literalAddress)) },
            { error: 'must be an object with an address' },
          )
          .optional(),
        drainConnectionsTimeout: schemasOf('').drainConnectionsTimeout,
        maxWriteWaitMs: schemaOf(wholeNumber(100, 3_600_000)).optional(),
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
  timeouts: z.object(schemasOf('timeouts.')).optional(),
  metrics: z.object(schemasOf('metrics.')).optional(),
  management: managementOptions.optional(),
  formation: formationOptions.optional(),
  typeorm: typeormOptions.optional(),
  entities: listOf('entities').optional(),
  migrations: listOf('migration classes or functions').optional(),
  // Go Microcluster's name. Ignoring it would start the application without its tables.
  extensionsSchema: z.never({ error: 'must be renamed to migrations' }).optional(),
  apiExtensions: z.array(z.string(), { error: 'must be an array of names' }).optional(),
  hooks: z.custom<object>(areHooks, { error: 'must be an object of functions' }).optional(),
  logger: z
    .custom<LoggerService>(isLogger, { error: 'must have the methods log, warn and error' })
    .optional(),
  backups: backupOptions.optional(),
});

export const OPTION_NAMES: readonly string[] = Object.keys(schema.shape);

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
  rejectIgnoredVariables(args, environment);
  const plain = readSettings('', args, environment);
  const parsed = schema.safeParse({ ...args, ...plain });
  // A value may break several rules of its field. Only the first is reported.
  const problems = new Map<string, string>();
  for (const { path: field, message } of parsed.error?.issues ?? []) {
    const name = field.join('.');
    if (!problems.has(name)) problems.set(name, message);
  }
  // Accept other unknown names, because an application may spread its own settings into the options.
  for (const name of Object.keys(args)) {
    const intended = OPTION_NAMES.find((known) => !(known in args) && isNearMiss(name, known));
    if (intended !== undefined) problems.set(name, `is unknown; did you mean ${intended}?`);
  }
  if (!parsed.success || problems.size > 0) {
    const details = [...problems].map(([name, message]) => `${name} ${message}`);
    const error = new ConfigurationError(
      `Invalid options for MicroclusterModule: ${details.join('; ')}`,
    );
    throw args.stateDir === undefined && problems.has('stateDir') ? withScriptAdvice(error) : error;
  }
  const { data } = parsed;
  const addresses = parseMemberAddresses(args, environment);
  const formation = parseFormation(data.formation, environment, {
    ...addresses,
    engine: plain.engine,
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
    ...plain,
    stateDir: stateDirectoryPath(plain.stateDir),
    ...addresses,
    address: formation?.address ?? addresses.address,
    preInitListenAddress: canonical(plain.preInitListenAddress),
    backups,
    formation,
    virtualAddress,
    ignoredSettings: findIgnoredSettings(args, environment, { formation, backups, virtualAddress }),
    failureDomain: BigInt(plain.failureDomain),
    timeouts: readSettings('timeouts.', data.timeouts, environment),
    metrics: readSettings('metrics.', data.metrics, environment),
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
    migrations: args.migrations ?? [],
    apiExtensions: args.apiExtensions ?? [],
    servers: args.servers ?? {},
    ...(args.routes !== undefined && { routes: args.routes }),
    ...(args.allowTmpfs === true && { allowTmpfs: true }),
  };
}

/** The canonical form of an address. The port defaults to 8443 (protocol.md, "Listeners"). */
function canonical(address: string | undefined): string | undefined {
  return address === undefined
    ? undefined
    : Address.parse(address, { defaultPort: DEFAULT_PORT }).toString();
}
