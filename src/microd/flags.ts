/** Parses the command line of `microd` into the application's options. */
import { Command, CommanderError, Option } from 'commander';
import { assertAddress, parseDuration } from '@microcluster/cli';
import { visible } from '@microcluster/nest/operator-input';
import { DURATIONS, type DurationSetting } from './durations.js';

/** The parsed flags. */
export interface DaemonFlags {
  readonly stateDir: string;
  readonly socketGroup?: string;
  readonly heartbeatIntervalMs?: number;
  readonly networkLatencyMs?: number;
  /** In milliseconds. */
  readonly drainConnectionsTimeout?: number;
  readonly timeouts?: Readonly<
    Partial<Record<'request' | 'ready' | 'probe' | 'handover' | 'stall', number>>
  >;
  /** `info` logs what an operator acts on, `verbose` adds what the daemon does, and `debug` logs everything. */
  readonly logLevel: 'info' | 'verbose' | 'debug';
  readonly logFormat: 'text' | 'json';
  /** The address for metrics over plain HTTP. */
  readonly metricsAddress?: string;
  /** Enables the documents feature, which uses `@microcluster/services`. */
  readonly services?: boolean;
  /** Requests a dry run of the migrations, on this member's data (`true`) or on a backup (its path). */
  readonly tryUpdates?: boolean | string;
}

/**
 * Parses the command line.
 *
 * @param argv the arguments after the program's name
 * @param environment provides `STATE_DIR` if `--state-dir` is missing, and the variables of the durations
 * @returns the flags, or an exit code once the help, the version or an error has been printed
 */
export function parseFlags(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  version: string,
  write: { out(text: string): void; err(text: string): void },
): DaemonFlags | { readonly exitCode: number } {
  const program = new Command('microd')
    .description('Example daemon: a cluster member that stores items')
    .version(version, '--version', 'print the version')
    .helpOption('-h, --help', 'print this help')
    .option('--state-dir <dir>', "directory for this member's state [env: STATE_DIR]")
    .option('--socket-group <group>', 'group that owns the control socket [env: SOCKET_GROUP]')
    .option(
      '--metrics <address>',
      'serve metrics over plain HTTP at ip:port; :port listens on loopback',
    )
    .option(
      '--services',
      'add the documents example: uploads, jobs, locks and a live list; set it on all members',
    )
    .addOption(
      new Option(
        '--log-format <format>',
        'log as human-readable text, or as one JSON object per line',
      )
        .choices(['text', 'json'])
        .default('text'),
    )
    .option(
      '--try-updates [backup]',
      "dry-run the pending migrations on a copy of this member's data or of a backup, then exit",
    )
    .option('-v, --verbose', 'log what the daemon does')
    .option('-d, --debug', 'log everything')
    .configureOutput({ writeOut: write.out, writeErr: write.err, outputError: asError })
    .showHelpAfterError('See "microd --help".')
    .allowExcessArguments(true)
    .exitOverride();
  for (const { flag, variable, description } of DURATIONS) {
    program.option(`--${flag} <duration>`, `${description} [env: ${variable}]`);
  }
  let durations: Durations;
  try {
    program.parse([...argv], { from: 'user' });
    durations = readDurations(program, environment);
    checkMetrics(program);
  } catch (error) {
    if (error instanceof CommanderError) return { exitCode: error.exitCode };
    throw error;
  }
  for (const word of program.args) {
    write.err(`Warning: Ignoring the unexpected argument "${word}"\n`);
  }
  const options = program.opts<{
    stateDir?: string;
    socketGroup?: string;
    metrics?: string;
    services?: boolean;
    tryUpdates?: boolean | string;
    logFormat: 'text' | 'json';
    verbose?: boolean;
    debug?: boolean;
  }>();
  const stateDir = options.stateDir || environment['STATE_DIR'];
  if (!stateDir) {
    write.err('Error: Missing state directory: pass --state-dir or set STATE_DIR\n');
    return { exitCode: 1 };
  }
  return {
    stateDir,
    ...(options.socketGroup === undefined ? {} : { socketGroup: options.socketGroup }),
    ...(options.metrics === undefined ? {} : { metricsAddress: options.metrics }),
    ...(options.services === undefined ? {} : { services: options.services }),
    ...(options.tryUpdates === undefined ? {} : { tryUpdates: options.tryUpdates }),
    logFormat: options.logFormat,
    ...settingsOf(durations),
    logLevel: options.debug ? 'debug' : options.verbose ? 'verbose' : 'info',
  };
}

function asError(text: string, write: (text: string) => void): void {
  write(visible(text.replace(/^error: /, 'Error: ')));
}

/** Validates `--metrics`. A port without an IP address means loopback. */
function checkMetrics(program: Command): void {
  const address: unknown = program.getOptionValue('metrics');
  if (typeof address !== 'string') return;
  try {
    assertAddress(address.startsWith(':') ? `127.0.0.1${address}` : address);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    program.error(`error: option '--metrics <address>' is invalid. ${reason}`);
  }
}

type Durations = ReadonlyMap<DurationSetting['flag'], number>;

/** The durations that are set, in milliseconds. A flag takes precedence over its environment variable. */
function readDurations(
  program: Command,
  environment: Readonly<Record<string, string | undefined>>,
): Durations {
  const given = new Map<DurationSetting['flag'], number>();
  for (const setting of DURATIONS) {
    const { flag, variable } = setting;
    const onCommandLine: unknown = program.getOptionValue(camelCase(flag));
    const [text, source] =
      typeof onCommandLine === 'string'
        ? [onCommandLine, `option '--${flag} <duration>'`]
        : [environment[variable] || undefined, `environment variable ${variable}`];
    if (text === undefined) continue;
    try {
      given.set(flag, milliseconds(text, setting));
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      program.error(`error: ${source} value '${text}' is invalid. ${reason}`);
    }
  }
  return given;
}

function milliseconds(text: string, { shortestMs, longestMs, range }: DurationSetting): number {
  const value = Number(parseDuration(text) / 1_000_000n);
  if (value < shortestMs || value > longestMs) throw new Error(`It must be ${range}.`);
  return value;
}

function settingsOf(durations: Durations): Partial<DaemonFlags> {
  const heartbeat = durations.get('heartbeat');
  const latency = durations.get('network-latency');
  const drain = durations.get('drain-timeout');
  const timeouts = (['request', 'ready', 'probe', 'handover', 'stall'] as const).flatMap((name) => {
    const timeout = durations.get(`${name}-timeout`);
    return timeout === undefined ? [] : [[name, timeout] as const];
  });
  return {
    ...(heartbeat !== undefined && { heartbeatIntervalMs: heartbeat }),
    ...(latency !== undefined && { networkLatencyMs: latency }),
    ...(drain !== undefined && { drainConnectionsTimeout: drain }),
    ...(timeouts.length > 0 && { timeouts: Object.fromEntries(timeouts) }),
  };
}

function camelCase(flag: string): string {
  return flag.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
