/** The commands that manage join tokens. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { AddTokenOptions } from '../commands/tokens.js';
import { FORMATS, type Definitions } from './definitions.js';

export function defineTokens(program: Command, { perform }: Definitions): void {
  const tokens = groupOf(program.command('tokens').description('Manage join tokens'));
  leaf(tokens, 'add <name>', 'Create a single-use join token for a new member', '30s')
    .option('-e, --expire-after <duration>', 'lifetime of the token; 0 never expires', '3h')
    .option('--any-name', 'let the joining member choose its name')
    .action((name: string, options: AddTokenOptions, command: Command) =>
      perform(command, async (settings) => {
        const { addToken } = await import('../commands/tokens.js');
        return addToken(settings, name, options);
      }),
    );
  leaf(tokens, 'list', 'List the valid join tokens', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action((options: { readonly format: string }, command: Command) =>
      perform(command, async (settings) => {
        const { listTokens } = await import('../commands/tokens.js');
        return listTokens(settings, options.format);
      }),
    );
  leaf(tokens, 'revoke <name>', 'Revoke a join token', '30s').action(
    (name: string, _options: unknown, command: Command) =>
      perform(command, async (settings) => {
        const { revokeToken } = await import('../commands/tokens.js');
        return revokeToken(settings, name);
      }),
  );
}
