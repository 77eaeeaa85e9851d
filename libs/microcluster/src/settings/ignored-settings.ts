/** Finds the settings that have no effect, and rejects those that put data at risk. It quotes no value, which could be a secret. */
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { parseEnvFlag, visible } from '../protocol/operator-input/typed-word.js';
import type { ParsedBackups } from './backup-settings.js';
import type { DynamicSettings } from './daemon-settings.js';
import type { ParsedFormation } from './formation-settings.js';
import {
  KNOWN_VARIABLES,
  misspelledVariables,
  nearestVariable,
  unknownVariables,
} from './known-variables.js';
import type { ParsedManagement } from './management-settings.js';
import { variableIn, type Environment } from './read-settings.js';
import { SETTING_ENTRIES } from './settings-table.js';
import { isDaemonProcess, isTestProcess } from './test-process.js';

export interface IgnoredSetting {
  readonly severity: 'warning' | 'info';
  readonly problem: string;
  readonly repair: string;
}

/** The options of the module, after the flags have been applied. */
export interface GivenOptions extends Pick<DynamicSettings, 'formation' | 'backups'> {
  /** The options of `runDaemon`, if it runs the application. */
  readonly runOptions?: { readonly logs?: object; readonly logger?: unknown };
}

const NO_VIRTUAL_ADDRESS = 'The virtual address is off';

/** What the options and the environment have enabled. */
interface Enabled {
  readonly formation: ParsedFormation | undefined;
  readonly backups: ParsedBackups;
  readonly virtualAddress: string | undefined;
}

/** @throws InvalidValueError for a near miss of a variable that is not set, or for a dry run that would be a real start */
export function rejectIgnoredVariables(options: GivenOptions, environment: Environment): void {
  // An option takes precedence over its variable, and the application may have read it from a variable of its own.
  const overridden = SETTING_ENTRIES.filter(
    ([option]) => valueOf(option, options) !== undefined,
  ).map(([, { variable, flagVariable }]) => variable ?? flagVariable);
  const unset = KNOWN_VARIABLES.filter(
    (name) => !variableIn(environment, name) && !overridden.includes(name),
  );
  const problems = misspelledVariables(environment, unset).map(
    ([name, intended]) =>
      `The environment variable ${visible(name)} is unknown. Did you mean ${intended}? Rename or remove it`,
  );
  if (!isDaemonProcess() && parseEnvFlag(environment['MICROCLUSTER_TRY_UPDATES'] ?? '') !== false) {
    problems.push(
      'MICROCLUSTER_TRY_UPDATES has no effect, so the migrations would change the real data. Start the program with runDaemon(), or remove the variable',
    );
  }
  if (problems.length > 0) throw new InvalidValueError(problems.join('. '));
}

export function findIgnoredSettings(
  options: GivenOptions,
  environment: Environment,
  { formation, backups, virtualAddress }: Enabled,
): IgnoredSetting[] {
  const variables = (pattern: RegExp): string[] =>
    KNOWN_VARIABLES.filter((name) => pattern.test(name) && variableIn(environment, name));
  const found = unknownVariables(environment).map(unknownVariable);
  // A test creates the application without the program that would read these variables.
  if (!isTestProcess(environment)) found.push(...unreadVariables(options, environment));
  const { name, secretFile } = options.formation ?? {};
  if (formation === undefined) {
    const given = [
      ...optionsIn('formation', { name, secretFile }),
      ...variables(/^MICROCLUSTER_(?:NAME|SECRET_FILE)$/),
    ];
    found.push(...incomplete(given, 'Unattended formation is off', 'MICROCLUSTER_FOUNDERS'));
  } else {
    const wanted = (name ?? environment['MICROCLUSTER_NAME'])?.trim();
    if (wanted && wanted.toLowerCase() !== formation.name.toLowerCase()) {
      found.push({
        severity: 'warning',
        problem: `The configured name has no effect, because this member has joined as ${formation.name}`,
        repair: `Set MICROCLUSTER_NAME or --name to ${formation.name}, and restart the daemon`,
      });
    }
  }
  if (backups.s3 === undefined) {
    const given = [
      ...optionsIn('backups.s3', options.backups?.s3),
      ...variables(/^MICROCLUSTER_BACKUP_S3_/),
    ];
    found.push(
      ...incomplete(
        given,
        'This member has no S3 destination of its own',
        'MICROCLUSTER_BACKUP_S3_URL',
      ),
    );
  }
  if (virtualAddress === undefined) {
    const given = variables(/^MICROCLUSTER_VIRTUAL_/);
    found.push(...incomplete(given, NO_VIRTUAL_ADDRESS, 'MICROCLUSTER_VIRTUAL_ADDRESS'));
  }
  return found;
}

/** Considers what is enabled after the options were parsed: the management server, and the cluster's virtual address. */
export function allIgnoredSettings(
  args: {
    readonly ignoredSettings?: readonly IgnoredSetting[];
    readonly management: ParsedManagement;
  },
  server: { readonly isEnabled: boolean },
  virtualAddress?: string,
): IgnoredSetting[] {
  const { address, url, hostNames, trustedProxies = [] } = args.management;
  const isSet = {
    'MICROCLUSTER_MANAGEMENT_URL or management.url': url !== undefined,
    'MICROCLUSTER_MANAGEMENT_HOST_NAMES or management.hostNames': hostNames.length > 0,
    'MICROCLUSTER_MANAGEMENT_TRUSTED_PROXIES or management.trustedProxies':
      trustedProxies.length > 0,
  };
  const names = Object.entries(isSet).flatMap(([name, isGiven]) => (isGiven ? name : []));
  const given = server.isEnabled || address === 'off' ? [] : names;
  return [
    ...(args.ignoredSettings ?? []).filter(
      ({ problem }) => virtualAddress === undefined || !problem.startsWith(NO_VIRTUAL_ADDRESS),
    ),
    ...incomplete(given, 'The management server is off', 'MICROCLUSTER_MANAGEMENT_ADDRESS'),
  ];
}

/** The declared address of a public server has no effect while that server is closed. */
export function closedServer(server: string, member: string): IgnoredSetting {
  return {
    severity: 'warning',
    problem: `The public server "${server}" is closed on ${member}, although the application declares an address for it`,
    repair: `To open it, run: microctl cluster open-server ${server} --target ${member}. If it should stay closed, remove its serverConfig on that member`,
  };
}

/**
 * The variables that only `runDaemon` reads. If it has read one, the option is set. An option that the application has
 * set takes precedence anyway, and so does its own logger.
 */
function unreadVariables(options: GivenOptions, environment: Environment): IgnoredSetting[] {
  // A Debian package sets these without knowing whether its program reads them.
  const defaults = variableIn(environment, 'MICROCLUSTER_PACKAGE_DEFAULTS')?.split(',') ?? [];
  return SETTING_ENTRIES.flatMap(([option, { flagVariable: name }]) => {
    const value = name && variableIn(environment, name);
    if (value === undefined || defaults.includes(`${name}=${value}`)) return [];
    const hasOwnLogger = option.startsWith('logs.') && options.runOptions?.logger !== undefined;
    if (valueOf(option, options) !== undefined || hasOwnLogger) return [];
    const problem = `The environment variable ${name} has no effect, because this program does not read it`;
    const repair = `Pass flags: true to runDaemon(), set the option ${option}, or remove the variable`;
    return [{ severity: 'warning', problem, repair }];
  });
}

function valueOf(option: string, options: GivenOptions): unknown {
  const all = { ...options, logs: options.runOptions?.logs };
  return option.split('.').reduce<unknown>((group, key) => Object(group)[key], all);
}

/** A name that resembles none of ours may be the application's own, and must not make the doctor fail. */
function unknownVariable(name: string): IgnoredSetting {
  const nearest = nearestVariable(name);
  const problem = `The environment variable ${visible(name)} is unknown`;
  return nearest === undefined
    ? {
        severity: 'info',
        problem,
        repair: 'Remove it, or give it another prefix if the application reads it',
      }
    : {
        severity: 'warning',
        problem,
        repair: `Did you mean ${nearest}? Rename or remove it, and restart the daemon`,
      };
}

function incomplete(given: readonly string[], effect: string, needed: string): IgnoredSetting[] {
  if (given.length === 0) return [];
  return [
    {
      severity: 'warning',
      problem: `${effect}, so these settings have no effect: ${given.toSorted().join(', ')}`,
      repair: `Set ${needed}, or remove those settings. Then restart the daemon`,
    },
  ];
}

function optionsIn(group: string, options: object = {}): string[] {
  return Object.entries(options).flatMap(([name, value]) => (value ? [`${group}.${name}`] : []));
}
