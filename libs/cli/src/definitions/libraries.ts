/** The command groups that the daemon's libraries provide. They are fetched only if the built-in ones do not suffice. */
import type { CommandGroup } from '@microcluster/nest/client';
import { Command } from 'commander';
import { groupOf, leaf, seeHelp, withTargetOption } from '../command-line.js';
import { describeError } from '../errors.js';
import { TARGET_OPTIONS, type TargetFlags, type TargetResolver } from '../target.js';
import type { Terminal } from '../terminal.js';
import { FORMATS, type Definitions } from './definitions.js';

/** The help is useful without the libraries' commands, so it waits only briefly for them. */
const HELP_TIMEOUT_MS = 1_000;
const REMOTE_HELP_TIMEOUT_MS = 3_000;
const COMMAND_TIMEOUT_MS = 10_000;

export interface Invocation {
  readonly argv: readonly string[];
  readonly targets: TargetResolver;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

/** Adds the daemon's commands if the command line names no known command, and names a daemon. */
export async function defineLibraryCommands(
  program: Command,
  definitions: Definitions,
  { argv, targets, terminal, signal }: Invocation,
): Promise<void> {
  const isDefined = (name: string): boolean =>
    program.commands.some((command) => command.name() === name || command.aliases().includes(name));
  const { name, flags, wantsVersion } = peek(argv);
  if (!targets.isGiven(flags) || wantsVersion || (name !== undefined && isDefined(name))) return;

  const { listLibraryCommands } = await import('../commands/libraries.js');
  let url: string | undefined;
  try {
    const target = await targets.resolve(flags, 'daemon');
    url = target.remote?.url;
    const helpTimeoutMs = url === undefined ? HELP_TIMEOUT_MS : REMOTE_HELP_TIMEOUT_MS;
    const timeoutMs = name === undefined ? helpTimeoutMs : COMMAND_TIMEOUT_MS;
    const groups = await listLibraryCommands({
      ...target,
      timeoutMs,
      verbose: false,
      terminal,
      signal,
    });
    program.commandsGroup('Libraries:');
    for (const group of groups)
      if (!isDefined(group.name)) defineGroup(program, definitions, group);
  } catch (error) {
    signal.throwIfAborted();
    if (targets.isRemote(flags) && name !== undefined) {
      // Report a rejected token or certificate, which is more likely than a misspelled command.
      const { withRemoteHint } = await import('../remote-hint.js');
      throw withRemoteHint(error, url ?? '');
    }
    const note = `\nThe daemon may provide more commands, but they could not be listed: ${describeError(error)}`;
    program.addHelpText('after', note).showHelpAfterError(`${seeHelp(program)}${note}`);
  }
}

/** Reads the command's name and the target flags, without validating anything. */
export function peek(argv: readonly string[]): {
  readonly name: string | undefined;
  readonly subcommand: string | undefined;
  readonly flags: TargetFlags;
  readonly wantsVersion: boolean;
} {
  const parser = new Command().option('-v, --verbose').option('-d, --debug').option('--version');
  // The value is optional here, so that the real parser reports a missing one.
  for (const flags of Object.keys(TARGET_OPTIONS)) parser.option(flags.replace(/<(.*)>/, '[$1]'));
  const [name, subcommand] = parser.parseOptions([...argv]).operands;
  const options = Object.entries(parser.opts());
  return {
    name,
    subcommand,
    flags: Object.fromEntries(options.filter(([, value]) => typeof value === 'string')),
    wantsVersion: parser.opts()['version'] === true,
  };
}

function defineGroup(program: Command, { perform }: Definitions, group: CommandGroup): void {
  const parent = groupOf(program.command(group.name).description(group.description));
  for (const declared of group.commands) {
    const command = leaf(parent, declared.usage, declared.description, '30s');
    for (const [flags, meaning] of Object.entries(declared.options ?? {}))
      command.option(flags, meaning);
    if (declared.columns !== undefined) command.option('-f, --format <format>', FORMATS, 'table');
    if (declared.confirm !== undefined)
      command.option('-y, --yes', 'skip the confirmation prompt; required without a terminal');
    // A command that declares `--target` keeps its own meaning of the option.
    const ownsTarget = command.options.some(({ flags }) => /--(?:no-)?target(?![\w-])/.test(flags));
    if (!ownsTarget) withTargetOption(command);
    command.action(() =>
      perform(command, async (settings) => {
        const { runLibraryCommand } = await import('../commands/libraries.js');
        const { timeout: _, format = 'table', yes = false, ...given } = command.opts();
        const { target, ...others } = given;
        const [member, options] = ownsTarget ? [undefined, given] : [target, others];
        const call = { group: group.name, name: command.name(), args: command.args, options };
        return runLibraryCommand(settings, declared, { ...call, format, yes, member });
      }),
    );
  }
}
