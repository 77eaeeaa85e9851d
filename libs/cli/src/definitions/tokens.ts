/** The commands that manage join tokens. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { AddTokenOptions } from '../commands/tokens.js';
import { FORMATS, type Definitions } from './definitions.js';

export function defineTokens(program: Command, { perform }: Definitions): void {
  const tokens = groupOf(program.command('tokens').description('Manage the tokens for joining'));
  leaf(tokens, 'add <name>', 'Print a token with which the named machine can join once', '30s')
    .option('-e, --expire-after <duration>', 'how long the token is valid; 0 is for ever', '3h')
    .option('--any-name', 'let the machine that joins choose its name')
    .action((name: string, options: AddTokenOptions, command: Command) =>
      perform(command, async (settings) => {
        const { addToken } = await import('../commands/tokens.js');
        return addToken(settings, name, options);
      }),
    );
  leaf(tokens, 'list', 'List the tokens that can still be used', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action((options: { readonly format: string }, command: Command) =>
      perform(command, async (settings) => {
        const { listTokens } = await import('../commands/tokens.js');
        return listTokens(settings, options.format);
      }),
    );
  leaf(tokens, 'revoke <name>', 'Make a token useless', '30s').action(
    (name: string, _options: unknown, command: Command) =>
      perform(command, async (settings) => {
        const { revokeToken } = await import('../commands/tokens.js');
        return revokeToken(settings, name);
      }),
  );
}
