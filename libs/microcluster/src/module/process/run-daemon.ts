/** Runs an application as a daemon: starts it, handles signals, and sets the exit status. */
import type { LoggerService, NestApplicationOptions, Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { FormationStatus } from '../../cluster/formation/formation-status.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { STARTUP_ERROR_CONTEXT } from '../../compat/nest/log-contexts.js';
import { errorMessage, stackOf } from '../../errors/causes.js';
import { ConfigurationError, isExpectedFailure } from '../../errors/expected-failure.js';
import { withFileHint } from '../../errors/file-hint.js';
import {
  MicroclusterAdapter,
  type MicroclusterAdapterOptions,
} from '../../http/routing/microcluster-adapter.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { RestoreWatcher } from '../../operations/backup/restore-watcher.js';
import { Health } from '../../operations/health/health.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { parseEnvFlag, visible } from '../../protocol/operator-input/typed-word.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { markDaemonProcess } from '../../settings/test-process.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { withAdjustment } from '../adjust-daemon-args.js';
import type { DaemonArgs } from '../daemon-args.js';
import { redirectClients } from '../daemon-lifetime.js';
import type { DaemonFlags, DaemonProgram } from '../flags/daemon-flags.js';
import { applyFlags, versionOf, type AppliedFlags } from './apply-flags.js';
import { DaemonLogger, type DaemonLoggerOptions } from './daemon-logger.js';
import { ServiceManager } from './service-manager.js';
import { superviseDaemon } from './supervision.js';

/** Signals that stop a daemon (protocol.md, "Shutdown"). */
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGPWR'] as const;

/** The exit statuses of a daemon. If the process is killed, shells report 128 plus the signal number instead. */
export const EXIT_STATUS = {
  /** A signal or `POST /core/control/shutdown` stopped the daemon, and it shut down gracefully. */
  stopped: 0,
  /** The startup, the shutdown or a member's reset failed. The last line on standard error gives the reason. */
  failed: 1,
  /** The daemon shut down gracefully after a restore, so that its service manager starts it again. */
  restart: 75,
} as const;

/**
 * The options of `NestFactory.create`, except those that the daemon controls: listeners, logging and startup errors.
 */
export type CreationOptions = Omit<
  NestApplicationOptions,
  'abortOnError' | 'forceCloseConnections' | 'httpsOptions' | 'logger'
>;

/** The options of {@link runDaemon}. */
export interface RunDaemonOptions {
  /**
   * Gives the program the standard flags and environment variables of a daemon, such as `--state-dir` and `--help`.
   * Pass `true`, a description of the program, or the result of `parseDaemonFlags`. Default `false`.
   */
  readonly flags?: boolean | DaemonProgram | DaemonFlags;
  /**
   * The logger for Nest and the daemon, or `false` for no logs. Default: a `DaemonLogger` configured by {@link logs}.
   */
  readonly logger?: LoggerService | false;
  /** The level and format of the default logger. */
  readonly logs?: DaemonLoggerOptions;
  /** The signals that stop the daemon. Default: SIGTERM, SIGINT, SIGQUIT and SIGPWR. SIGHUP is ignored. */
  readonly signals?: readonly NodeJS.Signals[];
  /**
   * Fastify options for the application's requests, such as `trustProxy` and `bodyLimit`. Default: Fastify's defaults.
   */
  readonly http?: MicroclusterAdapterOptions;
  /**
   * An adapter that the application has created and configured, for example with plugins. Use it instead of {@link http}.
   * Default: a new one.
   */
  readonly adapter?: MicroclusterAdapter;
  /** Options for `NestFactory.create`, such as `rawBody`, `cors` and `cookies`. Default: Nest's defaults. */
  readonly nest?: CreationOptions;
  /** Called before the application is initialized. Use it to set up versioning, pipes or OpenAPI documents. */
  readonly configure?: (app: NestFastifyApplication) => void | Promise<void>;
  /**
   * Runs a dry run of the pending migrations on a copy of the data instead of running the daemon. Prints the result and
   * exits with one of {@link EXIT_STATUS}.
   *
   * With `true`, it copies the data of the member in the state directory, whose daemon may be running. With a path, it
   * uses that backup. Default: the environment variable `MICROCLUSTER_TRY_UPDATES`, in which `1` means `true`, and `0`
   * or an empty value means `false`.
   */
  readonly tryUpdates?: boolean | string;
}

/**
 * Runs the application until a signal or `POST /core/control/shutdown` stops it, then exits with one of
 * {@link EXIT_STATUS}. Resolves once the application has started, and exits if the startup fails or is interrupted.
 *
 * If `NOTIFY_SOCKET` is set, it reports readiness, status and shutdown to the service manager, and serves its watchdog.
 *
 * @example
 * void runDaemon(AppModule, {
 *   flags: true,
 *   configure: (app) => void app.setGlobalPrefix('api'),
 * });
 */
export async function runDaemon(module: Type, options: RunDaemonOptions = {}): Promise<void> {
  markDaemonProcess();
  await run(module, await applyFlags(options));
}

async function run(
  module: Type,
  { options, adjust, printsVersion }: AppliedFlags<RunDaemonOptions>,
): Promise<void> {
  if (printsVersion) process.exit(await print(() => versionOf(module)));
  const { tryUpdates = fromEnvironment(process.env['MICROCLUSTER_TRY_UPDATES']) } = options;
  if (tryUpdates !== false) {
    const backup = tryUpdates === true ? undefined : tryUpdates;
    const signal = abortOn(options.signals ?? STOP_SIGNALS);
    const dryRun = await import('../try-updates.js');
    const log = (line: string): void => void process.stderr.write(`${line}\n`);
    process.exit(await print(() => dryRun.tryUpdates(module, adjust, backup, signal, log)));
  }
  const { logger = new DaemonLogger(options.logs) } = options;
  const manager = ServiceManager.fromEnvironment(logger === false ? SILENT : logger);
  let app: NestFastifyApplication | undefined;
  let stopping: Promise<void> | undefined;
  const stop = (reason: StopReason) => {
    stopping ??= closeAndExit(app, manager, reason);
  };
  const removeSignalHandlers = handleSignals(options.signals ?? STOP_SIGNALS, (signal) => {
    stop({ signal });
  });
  try {
    const adapter = adapterFrom(options);
    // The module warns about the variables that neither it nor this function has read.
    const withRunOptions = async (args: DaemonArgs) => ({
      ...(await adjust(args)),
      runOptions: options,
    });
    app = await withAdjustment(withRunOptions, () =>
      NestFactory.create<NestFastifyApplication>(module, adapter, {
        ...options.nest,
        abortOnError: false,
        logger: logger === false ? false : withoutStartFailures(logger),
      }),
    );
    const daemon = app.get(Daemon);
    const hookGate = app.get(LifecycleHookGate);
    hookGate.ownsProcess = true;
    daemon.onExitRequest((failure) => {
      // To shutdown hooks, `microctl shutdown` looks like a stop by the service manager.
      stop(failure === undefined ? { signal: 'SIGTERM' } : { failure });
    });
    if (manager !== undefined) {
      // Use a failure status, with which a unit that has `Restart=on-failure` restarts too.
      app.get(RestoreWatcher).restart = () =>
        stop({ signal: 'SIGTERM', status: EXIT_STATUS.restart });
      superviseDaemon(manager, {
        daemon,
        identity: app.get(MemberIdentity),
        virtualAddress: app.get(EffectiveVirtualAddress).current,
        formation: app.get(FormationStatus),
        health: app.get(Health),
        args: app.get<ParsedDaemonArgs>(DAEMON_ARGS),
        servers: app.get(DeclaredServers),
      });
    }
    await options.configure?.(app);
    await app.init();
    await adapter.complete();
    daemon.onTransition(({ name }) => {
      if (name !== 'offline' || stopping !== undefined) return;
      // The program has closed the application itself and keeps the process, as hot module replacement does.
      removeSignalHandlers();
      hookGate.ownsProcess = false;
    });
    const status = 'The application has not started, because the database is full';
    manager?.notify({ ready: true, ...(daemon.isDatabaseFull && { status }) });
  } catch (error) {
    // A shutdown that interrupts the startup is not a failure.
    if (stopping === undefined) {
      const failure = withFileHint(error);
      report(failure);
      stop({ failure });
    }
  }
  // Wait for the exit, so that the caller does not continue with an application that is closing.
  await stopping;
}

/** Why the process exits. */
interface StopReason {
  /** Nest passes it to the shutdown hooks. */
  readonly signal?: NodeJS.Signals;
  readonly failure?: Error;
  /** The exit status if nothing fails. Default 0. */
  readonly status?: number;
}

/** Calls `stop` on each of `signals`, and ignores SIGHUP. @returns a function that removes the handlers */
function handleSignals(
  signals: readonly NodeJS.Signals[],
  stop: (signal: NodeJS.Signals) => void,
): () => void {
  const ignore = (): void => undefined;
  process.on('SIGHUP', ignore);
  for (const signal of signals) process.on(signal, stop);
  return () => {
    process.off('SIGHUP', ignore);
    for (const signal of signals) process.off(signal, stop);
  };
}

function adapterFrom({ adapter, http }: RunDaemonOptions): MicroclusterAdapter {
  if (adapter === undefined) return new MicroclusterAdapter(http);
  if (!(adapter instanceof MicroclusterAdapter)) {
    throw new ConfigurationError(
      'The adapter option of runDaemon must be a MicroclusterAdapter. Replace new FastifyAdapter(options) with new MicroclusterAdapter(options).',
    );
  }
  if (http !== undefined) {
    throw new ConfigurationError(
      'runDaemon accepts either the adapter option or the http option. Pass the http options to new MicroclusterAdapter(options).',
    );
  }
  return adapter;
}

function fromEnvironment(text = ''): boolean | string {
  return parseEnvFlag(text) ?? text;
}

function abortOn(signals: readonly NodeJS.Signals[]): AbortSignal {
  const stopping = new AbortController();
  for (const signal of signals) {
    process.once(signal, () => stopping.abort(new Error(`Interrupted by ${signal}`)));
  }
  return stopping.signal;
}

/**
 * Prints the result of `work`, or its error.
 *
 * @returns the exit status
 */
async function print(work: () => Promise<string>): Promise<number> {
  try {
    process.stdout.write(`${await work()}\n`);
    return EXIT_STATUS.stopped;
  } catch (error) {
    report(withFileHint(error));
    return EXIT_STATUS.failed;
  }
}

const SILENT = { warn: () => undefined };

/** Closes the application and exits. A failure during the shutdown is reported in addition to the original failure. */
async function closeAndExit(
  app: NestFastifyApplication | undefined,
  manager: ServiceManager | undefined,
  { signal, failure, status: intended = EXIT_STATUS.stopped }: StopReason,
): Promise<void> {
  let status: number = failure === undefined ? intended : EXIT_STATUS.failed;
  manager?.notify({
    stopping: true,
    ...(failure !== undefined && { status: `Failed: ${failure.message}` }),
  });
  // Handle the rejections of timers whose statements the closing database cancels, so that the shutdown continues.
  process.on('unhandledRejection', (error) => {
    app
      ?.get<ParsedDaemonArgs>(DAEMON_ARGS)
      .logger.warn({ event: 'rejection-during-shutdown', error });
  });
  try {
    // Do this before any shutdown hook, because requests keep coming until then.
    if (app !== undefined) await redirectClients(app);
    // Nest's interfaces omit the parameter that its class has.
    const closable: { close(signal?: string): Promise<void> } | undefined = app;
    await closable?.close(signal);
    // Nest only logs the errors of shutdown hooks. This rethrows the daemon's own.
    await app?.get(Daemon).stop();
  } catch (error) {
    report(error);
    status = EXIT_STATUS.failed;
  }
  await manager?.flush();
  process.exit(status);
}

/** Prints one line, preceded by the stack trace if the error is unexpected. */
function report(error: unknown): void {
  if (!isExpectedFailure(error)) {
    process.stderr.write(`${stackOf(error).split('\n').map(visible).join('\n')}\n\n`);
  }
  const text = errorMessage(error);
  process.stderr.write(`Error: ${visible(text)}\n`);
}

/**
 * Nest logs a startup error with its stack trace before it throws the error. `runDaemon` reports the error in one line
 * instead, so this moves Nest's entry to the `debug` level.
 */
function withoutStartFailures(logger: LoggerService): LoggerService {
  return new Proxy(logger, {
    get(target, property) {
      if (property !== 'error') {
        const value: unknown = Reflect.get(target, property);
        return typeof value === 'function' ? value.bind(target) : value;
      }
      return (message: unknown, ...rest: unknown[]) => {
        if (rest.at(-1) === STARTUP_ERROR_CONTEXT) target.debug?.(message, ...rest);
        else target.error(message, ...rest);
      };
    },
  });
}
