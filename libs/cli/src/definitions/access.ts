/** The commands that give people and scripts access to the management server. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { CreateApiTokenOptions } from '../commands/api-tokens.js';
import type { AuditOptions } from '../commands/audit.js';
import type { ConsoleOptions } from '../commands/console.js';
import { FORMATS, type Definitions } from './definitions.js';

const SCOPES = 'viewer, operator, admin, or a list of scopes such as status,backup';

interface FormatOptions {
  readonly format: string;
}

export function defineConsole(program: Command, { perform, environment }: Definitions): void {
  leaf(program, 'console', 'Print a single-use login link for the web console', '30s')
    .option('--name <name>', 'name in the audit log (default: your login name)')
    .option('--scopes <scopes>', SCOPES, 'admin')
    .action((options: ConsoleOptions, command: Command) =>
      perform(command, async (settings) => {
        const { printLoginLink } = await import('../commands/console.js');
        return printLoginLink(settings, options, environment);
      }),
    );
}

export function defineApiTokens(program: Command, { name, perform }: Definitions): void {
  const tokens = groupOf(program.command('api-tokens').description('Manage API tokens'));
  leaf(tokens, 'create <name>', 'Create an API token for a script, and print it', '30s')
    .requiredOption('--scopes <scopes>', SCOPES)
    .option('-e, --expire-after <duration>', 'lifetime, such as 90d (default: unlimited)')
    .addHelpText(
      'after',
      '\nThe token is shown only once. Example:\n' +
        `  (umask 077; ${name} api-tokens create nightly --scopes backup > nightly.token)`,
    )
    .action((token: string, options: CreateApiTokenOptions, command: Command) =>
      perform(command, async (settings) => {
        const { createApiToken } = await import('../commands/api-tokens.js');
        return createApiToken(settings, token, options);
      }),
    );
  leaf(tokens, 'list', 'List the API tokens', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action((options: FormatOptions, command: Command) =>
      perform(command, async (settings) => {
        const { listApiTokens } = await import('../commands/api-tokens.js');
        return listApiTokens(settings, options.format);
      }),
    );
  leaf(tokens, 'revoke <name>', 'Revoke an API token', '30s').action(
    (token: string, _options: unknown, command: Command) =>
      perform(command, async (settings) => {
        const { revokeApiToken } = await import('../commands/api-tokens.js');
        return revokeApiToken(settings, token);
      }),
  );
}

export function defineSessions(program: Command, { perform }: Definitions): void {
  const sessions = groupOf(program.command('sessions').description('Manage console sessions'));
  leaf(sessions, 'list', 'List the console sessions', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action((options: FormatOptions, command: Command) =>
      perform(command, async (settings) => {
        const { listSessions } = await import('../commands/sessions.js');
        return listSessions(settings, options.format);
      }),
    );
  leaf(sessions, 'revoke <id>', 'End a console session', '30s').action(
    (id: string, _options: unknown, command: Command) =>
      perform(command, async (settings) => {
        const { revokeSession } = await import('../commands/sessions.js');
        return revokeSession(settings, id);
      }),
  );
}

export function defineAudit(program: Command, { perform }: Definitions): void {
  leaf(program, 'audit', 'Show the audit log, newest entry first', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .option('-n, --limit <count>', 'number of entries', '50')
    .option('--actor <name>', 'show only the entries of this person or API token')
    .action((options: AuditOptions, command: Command) =>
      perform(command, async (settings) => {
        const { showAuditLog } = await import('../commands/audit.js');
        return showAuditLog(settings, options);
      }),
    );
}
