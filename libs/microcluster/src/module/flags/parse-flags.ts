/** Parses a daemon's command line. It does not import Nest, so a program can print its help before it loads Nest. */
import path from 'node:path';
import { Command, CommanderError, Option } from 'commander';
import { errorMessage } from '../../errors/causes.js';
import { visible } from '../../protocol/operator-input/typed-word.js';
import { SETTING_ENTRIES, type Setting } from '../../settings/settings-table.js';
import type { DaemonFlags, DaemonProgram, FlagSetting } from './daemon-flags.js';

/** A setting that has a flag. */
type StandardFlag = Setting & { readonly option: string; readonly flag: string };

/** The parts of a process that the parser uses. */
export interface Invocation {
  /** The executed file, followed by its arguments. */
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  out(text: string): void;
  err(text: string): void;
}

/**
 * Parses the standard flags, their environment variables and the program's own flags. After it has printed the help,
 * the version or an error, it exits the process.
 *
 * `runDaemon` calls this function for you. Call it yourself if your modules depend on a flag.
 */
export function parseDaemonFlags(program: DaemonProgram = {}): DaemonFlags {
  const result = parseInvocation(program, {
    argv: process.argv.slice(1),
    environment: process.env,
    out: (text) => void process.stdout.write(text),
    err: (text) => void process.stderr.write(text),
  });
  return 'exitCode' in result ? process.exit(result.exitCode) : result;
}

/** @returns the flags, or an exit code once the help, the version or an error has been printed */
export function parseInvocation(
  program: DaemonProgram,
  invocation: Invocation,
): DaemonFlags | { readonly exitCode: number } {
  const command = commandOf(program, invocation);
  try {
    command.parse(invocation.argv.slice(1), { from: 'user' });
    const values = command.opts<DaemonFlags['values']>();
    const settings = standardFlags(program).flatMap(
      (flag) => settingOf(flag, command, invocation.environment) ?? [],
    );
    const level = values['debug'] ? 'debug' : values['verbose'] && 'verbose';
    if (level !== undefined) settings.push({ option: 'logs.level', value: level, source: 'flag' });
    for (const word of command.args) {
      invocation.err(`Warning: Ignoring the unexpected argument "${visible(word)}"\n`);
    }
    return { values, settings };
  } catch (error) {
    if (error instanceof CommanderError) return { exitCode: error.exitCode };
    throw error;
  }
}

/** Declares the flags. `npm run docs` lists them in `docs/microctl.md`. */
export function commandOf(program: DaemonProgram, invocation: Invocation): Command {
  // The launcher of a copied project executes a file such as `main.js`, and passes its own name in this variable.
  const executed = invocation.environment['MICROCLUSTER_PROGRAM_NAME'] || invocation.argv[0];
  const { name = path.basename(executed ?? 'daemon'), version } = program;
  const command = new Command(name)
    .description(program.description ?? 'Runs a member of a cluster')
    .helpOption('-h, --help', 'print this help')
    .configureOutput({
      writeOut: (text) => invocation.out(text),
      writeErr: (text) => invocation.err(text),
      outputError: (text, write) => write(visible(text.replace(/^error: /, 'Error: '))),
    })
    .showHelpAfterError(`See "${name} --help".`)
    .allowExcessArguments(true)
    .exitOverride();
  // Without a version, `runDaemon` handles the flag, because only the module knows the version.
  if (version === undefined) command.option('--version', 'print the version');
  else command.version(version, '--version', 'print the version');
  for (const [syntax, description] of Object.entries(program.options ?? {})) {
    command.option(syntax, description);
  }
  command
    .option(
      '--try-updates [backup]',
      "dry-run the pending migrations on a copy of this member's data or of a backup, then exit",
    )
    .option('-v, --verbose', 'log what the daemon does')
    .option('-d, --debug', 'log everything');
  for (const { flag, help, heading, type, variable, flagVariable } of standardFlags(program)) {
    const fallback = type.defaultText === undefined ? '' : ` (default: ${type.defaultText})`;
    const description = `${help}${fallback} [env: ${variable ?? flagVariable}]`;
    command.addOption(new Option(flag, description).helpGroup(`${heading}:`));
  }
  return command;
}

/** A program keeps its own flag if a later release adds a standard flag of that name. */
function standardFlags({ options = {} }: DaemonProgram): StandardFlag[] {
  const own = new Set(Object.keys(options).map(nameOf));
  return SETTING_ENTRIES.flatMap(([option, { flag, ...setting }]) =>
    flag === undefined || own.has(nameOf(flag)) ? [] : { ...setting, option, flag },
  );
}

function nameOf(flag: string): string {
  return new Option(flag).attributeName();
}

/**
 * An empty value counts as absent, so that a script can pass an unset variable. If the type has no `parse`, the module
 * reads the variable and validates the value.
 */
function settingOf(
  { flag, flagVariable = '', variable = flagVariable, option, type: { parse } }: StandardFlag,
  command: Command,
  environment: Invocation['environment'],
): FlagSetting | undefined {
  const given = command.opts<DaemonFlags['values']>()[nameOf(flag)];
  if (parse === undefined) return given ? { option, value: given, source: 'flag' } : undefined;
  const isFlag = typeof given === 'string';
  const text = isFlag ? given : environment[variable] || undefined;
  if (text === undefined) return undefined;
  try {
    const value = parse(text) as FlagSetting['value'];
    return { option, value, source: isFlag ? 'flag' : 'environment' };
  } catch (error) {
    const origin = isFlag ? `option '${flag}'` : `environment variable ${variable}`;
    return command.error(`error: ${origin} value '${text}' is invalid. ${errorMessage(error)}`);
  }
}
