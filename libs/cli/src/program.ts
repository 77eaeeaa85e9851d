/** Declares the commands, flags and help of `microctl`. Their actions are loaded on demand. */
import { visible } from '@microcluster/nest/operator-input';
import { Command, CommanderError } from 'commander';
import { programNameRewriter } from './program-name.js';
import type { ApplicationCommand, CommandLineOptions } from './application-command.js';
import { groupOf, leaf } from './command-line.js';
import {
  defineApiTokens,
  defineAudit,
  defineConsole,
  defineSessions,
  defineUsers,
} from './definitions/access.js';
import { defineBackups } from './definitions/backups.js';
import { defineCertificates } from './definitions/certificates.js';
import { defineCluster, defineInit, defineStartEmpty } from './definitions/cluster.js';
import {
  defineDescribe,
  defineDoctor,
  defineEvents,
  defineLifecycle,
  defineStatus,
  defineSupport,
} from './definitions/daemon.js';
import { defineData, defineDatabase, defineImport } from './definitions/data.js';
import type { Definitions } from './definitions/definitions.js';
import { defineFormation, defineSecret } from './definitions/formation.js';
import { defineLibraryCommands, peek } from './definitions/libraries.js';
import { defineTokens } from './definitions/tokens.js';
import { defineUpdate } from './definitions/update.js';
import { defineVirtualAddress } from './definitions/virtual-address.js';
import { InterruptedError } from './errors.js';
import { escapeLines, unescaped } from './output/escaping-terminal.js';
import { CommandRun, type GlobalOptions } from './perform.js';
import { needsStateDirectory, TARGET_OPTIONS, TargetResolver, type Environment } from './target.js';
import type { Terminal } from './terminal.js';
import { packageVersion } from './version.js';

const FAILURE = 1;
/** The conventional exit code after SIGINT. */
const INTERRUPTED = 130;

const NAME = 'microctl';

/**
 * Runs one command line.
 *
 * @param argv the arguments after the program name
 * @param environment provides defaults for the flags that select the daemon
 * @param signal aborted by Ctrl-C, which aborts the command's requests
 * @param application the application's name, version and commands
 * @returns the exit code: 0 on success (also after `--help`), 1 after a failure or a usage error, 2 if the doctor found
 * a problem, and 130 if interrupted
 */
export async function run(
  argv: readonly string[],
  environment: Environment,
  screen: Terminal,
  signal: AbortSignal = new AbortController().signal,
  application: CommandLineOptions = {},
): Promise<number> {
  const name = application.name ?? NAME;
  const withProgramName = programNameRewriter(name, environment);
  // Standard error carries only messages, never data, so it is safe to rewrite.
  const terminal = { ...screen, err: (text: string) => screen.err(withProgramName(text)) };
  const targets = new TargetResolver(environment);
  const command = new CommandRun(targets, terminal, signal);
  const program = createProgram(application, name, terminal, flagsOfAdded(application, argv));
  const definitions = {
    name,
    perform: command.perform,
    lazy: command.lazy,
    environment,
    withProgramName,
  };
  defineCommands(program, definitions, terminal, argv, application.commands);
  let isDebugging = false;
  program.hook('preAction', (_, action) => {
    isDebugging = action.optsWithGlobals<GlobalOptions>().debug === true;
  });
  try {
    await defineLibraryCommands(program, definitions, { argv, targets, terminal, signal });
    // Define the built-in commands whose names no library has claimed.
    const names = program.commands.map((it) => it.name());
    if (!names.includes('status')) defineStatus(program, definitions);
    if (!names.includes('database')) defineDatabase(program, definitions);
    if (!names.includes('users')) defineUsers(program, definitions);
    if (!names.includes('update')) defineUpdate(program, definitions);
    await program.parseAsync([...argv], { from: 'user' });
    return command.code;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    if (signal.aborted) {
      const about = error instanceof InterruptedError ? `; ${error.message}` : '';
      terminal.err(`Interrupted${about}\n`);
      return INTERRUPTED;
    }
    // Import the large catalog of hints on demand, because only a failure needs it.
    const { explainCommandError } = await import('@microcluster/nest/operator-input');
    terminal.err(`Error: ${visible(explainCommandError(error, terminal.isInteractive))}\n`);
    if (isDebugging && error instanceof Error) terminal.err(`${escapeLines(error.stack ?? '')}\n`);
    return FAILURE;
  }
}

/** The built-in commands, from which `npm run docs` generates `docs/microctl.md`. */
export function builtInCommands(terminal: Terminal): Command {
  const program = createProgram({}, NAME, terminal, []);
  const { perform, lazy } = new CommandRun(new TargetResolver({}), terminal, AbortSignal.abort());
  const withProgramName = programNameRewriter(NAME, {});
  defineCommands(
    program,
    { name: NAME, perform, lazy, environment: {}, withProgramName },
    terminal,
    [],
  );
  return program;
}

function createProgram(
  { version, description = 'Manage a cluster member' }: CommandLineOptions,
  name: string,
  terminal: Terminal,
  takenFlags: readonly string[],
): Command {
  const program = new Command(name)
    .description(description)
    .version(version ?? packageVersion(), '--version', 'print the version')
    .helpOption('-h, --help', 'print help');
  for (const [flags, meaning] of Object.entries(TARGET_OPTIONS)) {
    const isTaken = takenFlags.some(
      (flag) => flag !== '--state-dir' && flags.startsWith(`${flag} `),
    );
    if (!isTaken) program.option(flags, meaning);
  }
  program
    .option('-v, --verbose', 'show each request on standard error')
    .option('-d, --debug', 'show requests and the stack trace of an error')
    .configureOutput({
      writeOut: terminal.out,
      writeErr: terminal.err,
      // Omit the list of excess arguments, because one can be a password or a token.
      outputError: (text, write) =>
        write(visible(text.replace(/^error: /, 'Error: ').replace(/(?<=but got \d+): .*\./s, '.'))),
    })
    .exitOverride();
  return groupOf(program);
}

/**
 * The flags that the application's command declares, if the command line names one. `--url` and the flags that go with
 * it were added later, so a command that has a flag of the same name keeps it.
 */
function flagsOfAdded({ commands = [] }: CommandLineOptions, argv: readonly string[]): string[] {
  const { name } = peek(argv);
  const added = commands.find(({ usage }) => usage.split(' ')[0] === name);
  return Object.keys(added?.options ?? {}).flatMap((flags) => flags.split(/[ ,|]+/));
}

/** The help lists the headings and the commands in this order. */
function defineCommands(
  program: Command,
  definitions: Definitions,
  terminal: Terminal,
  argv: readonly string[],
  added: readonly ApplicationCommand[] = [],
): void {
  // These built-in commands were added later, so an application's command with the same name takes precedence.
  const isAdded = (name: string): boolean =>
    added.some(({ usage }) => usage.split(' ')[0] === name);
  // A library's command group may have the name of `status`, `database`, `update` or `users`.
  const { name: typed, subcommand } = peek(argv);

  program.commandsGroup('Formation:');
  defineInit(program, definitions);
  defineTokens(program, definitions);
  if (!isAdded('start-empty')) defineStartEmpty(program, definitions);
  if (!isAdded('secret')) defineSecret(program, terminal);
  if (!isAdded('formation')) defineFormation(program, definitions);

  program.commandsGroup('Cluster:');
  defineCluster(program, definitions);
  defineCertificates(program, definitions);
  if (!isAdded('virtual-address')) defineVirtualAddress(program, definitions, terminal);
  if (!isAdded('update') && typed !== 'update') defineUpdate(program, definitions);

  program.commandsGroup('Monitoring:');
  const isGroup = typed === 'status' && subcommand !== undefined;
  if (!isAdded('status') && !isGroup) defineStatus(program, definitions);
  defineDoctor(program, definitions);
  if (!isAdded('describe')) defineDescribe(program, definitions);
  defineEvents(program, definitions);
  if (!isAdded('support')) defineSupport(program, definitions);

  program.commandsGroup('Data:');
  defineData(program, definitions);
  if (!isAdded('backups')) defineBackups(program, definitions);
  if (!isAdded('import')) defineImport(program, definitions);
  const isOtherGroup = typed === 'database' && (subcommand ?? 'compact') !== 'compact';
  if (!isAdded('database') && !isOtherGroup) defineDatabase(program, definitions);

  program.commandsGroup('Access:');
  if (!isAdded('console')) defineConsole(program, definitions);
  if (!isAdded('users') && typed !== 'users') defineUsers(program, definitions);
  if (!isAdded('api-tokens')) defineApiTokens(program, definitions);
  if (!isAdded('sessions')) defineSessions(program, definitions);
  if (!isAdded('audit')) defineAudit(program, definitions);

  program.commandsGroup('Daemon and shell:');
  defineLifecycle(program, definitions);
  defineCompletion(program, terminal);

  program.commandsGroup('Application:');
  for (const command of added) defineAdded(program, definitions, command);
}

function defineCompletion(program: Command, terminal: Terminal): void {
  program
    .command('completion <shell>')
    .showHelpAfterError()
    .description('Print the completion script for bash, zsh or fish')
    .action(async (shell: string) => {
      const { completionScript } = await import('./completion.js');
      terminal.out(completionScript(shell, program));
    });
}

function defineAdded(program: Command, { perform }: Definitions, added: ApplicationCommand): void {
  const command = leaf(program, added.usage, added.description, added.timeout ?? '30s');
  for (const [flags, meaning] of Object.entries(added.options ?? {})) {
    command.option(flags, meaning);
  }
  if (added.help !== undefined) command.addHelpText('after', `\n${added.help}`);
  command.action(() =>
    perform(command, async (settings) => {
      const { request } = await import('./connection.js');
      const { timeout: _, ...options } = command.opts();
      return added.run({
        ...settings,
        // Do not escape the output, because an application's command may print colors or exact data.
        terminal: unescaped(settings.terminal),
        // Reject the access, so that a command does not take an empty path for the working directory.
        get stateDir() {
          if (settings.remote !== undefined) throw needsStateDirectory();
          return settings.stateDir;
        },
        args: command.args,
        options,
        request: (...args) => request(settings, ...args),
      });
    }),
  );
}
