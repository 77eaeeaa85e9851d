/** Parses a daemon's command line. It does not import Nest, so a program can print its help before it loads Nest. */
import path from 'node:path';
import { Command, CommanderError, Option } from 'commander';
import { errorMessage } from '../../errors/causes.js';
import { visible } from '../../protocol/operator-input/typed-word.js';
import type { DaemonFlags, DaemonProgram, FlagSetting } from './daemon-flags.js';
import { STANDARD_FLAGS, type StandardFlag } from './standard-flags.js';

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
    const settings = Object.values(STANDARD_FLAGS)
      .flat()
      .filter((flag) => !isOverridden(flag, program))
      .flatMap((flag) => settingOf(flag, command, invocation.environment) ?? []);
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
  const { name = path.basename(invocation.argv[0] ?? 'daemon'), version } = program;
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
  for (const [heading, flags] of Object.entries(STANDARD_FLAGS)) {
    for (const flag of flags) {
      if (isOverridden(flag, program)) continue;
      const { syntax, description, variable } = flag;
      command.addOption(new Option(syntax, `${description} [env: ${variable}]`).helpGroup(heading));
    }
  }
  return command;
}

/** A program keeps its own flag if a later release adds a standard flag of that name. */
function isOverridden({ syntax }: StandardFlag, { options = {} }: DaemonProgram): boolean {
  const name = new Option(syntax).attributeName();
  return Object.keys(options).some((own) => new Option(own).attributeName() === name);
}

/** An empty value counts as absent, so that a script can pass an unset variable. */
function settingOf(
  { syntax, variable, option, parse }: StandardFlag,
  command: Command,
  environment: Invocation['environment'],
): FlagSetting | undefined {
  const given = command.opts<DaemonFlags['values']>()[new Option(syntax).attributeName()];
  if (parse === undefined) return given ? { option, value: given, source: 'flag' } : undefined;
  const isFlag = typeof given === 'string';
  const text = isFlag ? given : environment[variable] || undefined;
  if (text === undefined) return undefined;
  try {
    return { option, value: parse(text), source: isFlag ? 'flag' : 'environment' };
  } catch (error) {
    const origin = isFlag ? `option '${syntax}'` : `environment variable ${variable}`;
    return command.error(`error: ${origin} value '${text}' is invalid. ${errorMessage(error)}`);
  }
}
