/** The commands that manage join tokens. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import { FORMATS, type Definitions } from './definitions.js';

export function defineTokens(program: Command, { lazy }: Definitions): void {
  const tokens = groupOf(program.command('tokens').description('Manage join tokens'));
  leaf(tokens, 'add <name>', 'Create a single-use join token for a new member', '30s')
    .option('-e, --expire-after <duration>', 'lifetime of the token; 0 never expires', '3h')
    .option('--any-name', 'let the joining member choose its name')
    .action(lazy(async () => (await import('../commands/tokens.js')).addToken));
  leaf(tokens, 'list', 'List the valid join tokens', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await import('../commands/tokens.js')).listTokens));
  leaf(tokens, 'revoke <name>', 'Revoke a join token', '30s').action(
    lazy(async () => (await import('../commands/tokens.js')).revokeToken),
  );
}
