/** Helpers that declare commands and their groups. */
import { type Command, type CommandOptions, InvalidArgumentError, Option } from 'commander';
import { parseTimeLimit } from '@microcluster/nest/operator-input';
import { describeError } from './errors.js';

/** The longest delay of a Node timer, in milliseconds. A timer with a longer delay fires immediately. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** Adds a command that has an action and a `--timeout` option. */
export function leaf(
  parent: Command,
  usage: string,
  description: string,
  timeout: string,
  options?: CommandOptions,
): Command {
  const command = parent.command(usage, options).description(description);
  const limit = new Option('-t, --timeout <time>', 'timeout in seconds, or as 1m30s; 0 disables it')
    .default(parseTimeLimit(timeout), timeout)
    .argParser(parseTimeoutOption);
  return command.showHelpAfterError().addOption(limit);
}

/** Adds `--target`. It rejects an empty name, with which the daemon would run the command itself. */
export function withTargetOption(command: Command): Command {
  return command.option('--target <member>', 'name of the member that runs the command', (name) => {
    if (name === '') throw new InvalidArgumentError('Pass the name of a member');
    return name;
  });
}

/** Declares a command that only has subcommands. Commander suggests the nearest one for an unknown name. */
export function groupOf(command: Command): Command {
  return command.helpCommand(false).showHelpAfterError(seeHelp(command));
}

export function seeHelp(command: Command): string {
  return `See "${fullName(command)} --help".`;
}

/** It begins with `microctl`, which `program-name.ts` replaces. */
function fullName(command: Command): string {
  return command.parent ? `${fullName(command.parent)} ${command.name()}` : 'microctl';
}

/**
 * Collects the values of a repeatable option. Each value can be a comma-separated list, with spaces after the commas.
 */
export function commaList(text: string, before: readonly string[]): string[] {
  return [...before, ...text.split(',').map((item) => item.trimStart())];
}

/** Whether `--timeout` was given on the command line. */
export function isTimeoutGiven(command: Command): boolean {
  return command.getOptionValueSource('timeout') === 'cli';
}

function parseTimeoutOption(text: string): number {
  try {
    const limit = parseTimeLimit(text);
    if (limit <= MAX_TIMEOUT_MS) return limit;
  } catch (error) {
    throw new InvalidArgumentError(describeError(error));
  }
  throw new InvalidArgumentError(
    `Invalid duration "${text}": the maximum timeout is 596h31m; use 0 to disable it`,
  );
}
