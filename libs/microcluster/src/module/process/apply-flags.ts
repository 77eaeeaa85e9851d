/** Applies a daemon's command line to the options of `runDaemon` and of the module. */
import type { Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { MicroclusterAdapter } from '../../http/routing/microcluster-adapter.js';
import { withAdjustment, type DaemonArgsAdjustment } from '../adjust-daemon-args.js';
import type { DaemonArgs } from '../daemon-args.js';
import { withSettings, type DaemonFlags, type DaemonProgram } from '../flags/daemon-flags.js';
import type { DaemonLoggerOptions } from './daemon-logger.js';

interface FlaggedOptions {
  readonly flags?: boolean | DaemonProgram | DaemonFlags;
  readonly logs?: DaemonLoggerOptions;
  readonly tryUpdates?: boolean | string;
}

export interface AppliedFlags<Options> {
  readonly options: Options;
  /** Applies the flags to the module's options. */
  readonly adjust: DaemonArgsAdjustment;
  readonly printsVersion: boolean;
}

/** Parses the command line if the `flags` option asks for it. Exits after the help or an invalid flag. */
export async function applyFlags<Options extends FlaggedOptions>(
  options: Options,
): Promise<AppliedFlags<Options>> {
  if (!options.flags) return { options, adjust: (args) => args, printsVersion: false };
  const { values, settings } = await parsed(options.flags === true ? {} : options.flags);
  const ofLogs = settings.filter(({ option }) => option.startsWith('logs.'));
  const ofModule = settings.filter((setting) => !ofLogs.includes(setting));
  const { tryUpdates, version } = values;
  return {
    options: withSettings({ ...options, ...(tryUpdates !== undefined && { tryUpdates }) }, ofLogs),
    adjust: (args) => {
      const adjusted = withSettings(args, ofModule);
      assertComplete(adjusted, values);
      return adjusted;
    },
    printsVersion: version === true,
  };
}

/** Rejects a command line that lacks a setting which neither the code nor the environment provides. */
function assertComplete({ stateDir, formation }: DaemonArgs, values: DaemonFlags['values']): void {
  if (!stateDir && !process.env['STATE_DIR']) {
    throw new ConfigurationError('Missing state directory: pass --state-dir or set STATE_DIR');
  }
  const hasFounders = formation?.founders || process.env['MICROCLUSTER_FOUNDERS'];
  if ((values['secretFile'] || values['name']) && !hasFounders) {
    throw new ConfigurationError(
      '--secret-file and --name need the founders to contact: pass --founders or set MICROCLUSTER_FOUNDERS',
    );
  }
}

async function parsed(flags: DaemonProgram | DaemonFlags): Promise<DaemonFlags> {
  if ('settings' in flags) return flags;
  const { parseDaemonFlags } = await import('../flags/parse-flags.js');
  return parseDaemonFlags(flags);
}

/**
 * Returns the `version` option of the module. The application is created only up to its options, so nothing touches the
 * state directory. The caller must exit the process.
 */
export function versionOf(module: Type): Promise<string> {
  return new Promise((resolve, reject) => {
    withAdjustment(
      ({ version }) => new Promise(() => resolve(version)),
      () =>
        NestFactory.create(module, new MicroclusterAdapter(), {
          abortOnError: false,
          logger: false,
        }),
    ).then(() => reject(new ConfigurationError(NO_MODULE)), reject);
  });
}

const NO_MODULE = 'The application must import MicroclusterModule.forRoot()';
