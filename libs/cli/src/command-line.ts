/** Helpers that declare commands with a timeout and strict usage checks. */
import { type Command, InvalidArgumentError, Option } from 'commander';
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
): Command {
  const command = parent.command(usage).description(description);
  const limit = new Option('-t, --timeout <time>', 'timeout in seconds, or as 1m30s; 0 disables it')
    .default(parseTimeLimit(timeout), timeout)
    .argParser(parseTimeoutOption);
  return strict(command).addOption(limit);
}

/** Adds `--target`. It rejects an empty name, with which the daemon would run the command itself. */
export function withTargetOption(command: Command): Command {
  return command.option('--target <member>', 'name of the member that runs the command', (name) => {
    if (name === '') throw new InvalidArgumentError('Pass the name of a member');
    return name;
  });
}

/** Makes excess arguments a usage error. A command would otherwise inherit its group's tolerance for them. */
export function strict(command: Command): Command {
  return command.allowExcessArguments(false);
}

/** Makes a missing or unknown subcommand a usage error. */
export function groupOf(command: Command): Command {
  return command.allowExcessArguments(true).action((_options: unknown, self: Command) => {
    const [unknown] = self.args;
    const problem = unknown === undefined ? 'missing command' : `unknown command "${unknown}"`;
    self.error(`error: ${problem} for "${fullName(self)}"`);
  });
}

function fullName(command: Command): string {
  return command.parent ? `${fullName(command.parent)} ${command.name()}` : command.name();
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
