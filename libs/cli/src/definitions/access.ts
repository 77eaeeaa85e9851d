/** The commands that give people and scripts access to the management server. */
import { Option, type Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { ConsoleOptions } from '../commands/console.js';
import { FORMATS, type Definitions } from './definitions.js';

const SCOPES = 'viewer, operator, admin, or a list of scopes such as status,backup';

export function defineConsole(program: Command, { perform, environment }: Definitions): void {
  leaf(
    program,
    'console',
    'Print a single-use login link for the web console, or its setup link',
    '30s',
  )
    .option('--name <name>', 'name in the audit log (default: your login name)')
    .option('--scopes <scopes>', SCOPES, 'admin')
    .option('--setup', 'print only a setup link, and fail if this machine has none')
    .action((options: ConsoleOptions, command: Command) =>
      perform(command, async (settings) => {
        const { printLoginLink } = await import('../commands/console.js');
        return printLoginLink(settings, options, environment);
      }),
    );
}

export function defineUsers(program: Command, { lazy }: Definitions): void {
  const users = groupOf(
    program.command('users').description('Manage the users who log in with a password'),
  );
  const add = leaf(users, 'add <name>', 'Add a user, and prompt for the password', '30s')
    .requiredOption('--scopes <scopes>', SCOPES)
    .action(lazy(async () => (await import('../commands/users.js')).addUser));
  const change = leaf(users, 'change <name>', "Change a user's scopes or password", '30s')
    .option('--scopes <scopes>', SCOPES)
    .option('--ask-password', 'prompt for a new password')
    .action(lazy(async () => (await import('../commands/users.js')).changeUser));
  for (const command of [add, change]) {
    const file = new Option(
      '--password-file <file>',
      'read the password from a file, or - for standard input',
    );
    const generate = new Option('--generate-password', 'generate a password, and print it');
    command
      .addOption(file.conflicts('askPassword'))
      .addOption(generate.conflicts(['askPassword', 'passwordFile']));
  }
  leaf(users, 'list', 'List the users', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await import('../commands/users.js')).listUsers));
  leaf(
    users,
    'remove <name>',
    "Remove a user, with the user's sessions and API tokens",
    '30s',
  ).action(lazy(async () => (await import('../commands/users.js')).removeUser));
}

export function defineApiTokens(program: Command, { name, lazy }: Definitions): void {
  const tokens = groupOf(program.command('api-tokens').description('Manage API tokens'));
  leaf(tokens, 'create <name>', 'Create an API token for a script, and print it', '30s')
    .requiredOption('--scopes <scopes>', SCOPES)
    .option('-e, --expire-after <duration>', 'lifetime, such as 90d (default: unlimited)')
    .addHelpText(
      'after',
      '\nThe token is shown only once. Example:\n' +
        `  (umask 077; ${name} api-tokens create nightly --scopes backup > nightly.token)`,
    )
    .action(lazy(async () => (await import('../commands/api-tokens.js')).createApiToken));
  leaf(tokens, 'list', 'List the API tokens', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await import('../commands/api-tokens.js')).listApiTokens));
  leaf(tokens, 'revoke <name>', 'Revoke an API token', '30s').action(
    lazy(async () => (await import('../commands/api-tokens.js')).revokeApiToken),
  );
}

export function defineSessions(program: Command, { lazy }: Definitions): void {
  const sessions = groupOf(program.command('sessions').description('Manage console sessions'));
  leaf(sessions, 'list', 'List the console sessions', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await import('../commands/sessions.js')).listSessions));
  leaf(sessions, 'revoke <id>', 'End a console session', '30s').action(
    lazy(async () => (await import('../commands/sessions.js')).revokeSession),
  );
}

export function defineAudit(program: Command, { lazy }: Definitions): void {
  leaf(program, 'audit', 'Show the audit log, newest entry first', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .option('-n, --limit <count>', 'number of entries', '50')
    .option('--actor <name>', 'show only the entries of this person or API token')
    .action(lazy(async () => (await import('../commands/audit.js')).showAuditLog));
}
