/** The commands that read and write the data. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import { withSourceOptions } from './backups.js';
import type { Definitions } from './definitions.js';

export function defineData(program: Command, { lazy }: Definitions): void {
  leaf(program, 'sql <query>', 'Run SQL on the database of the cluster', '30s')
    .option('--transaction', 'run all statements in one transaction')
    .addHelpText(
      'after',
      '\nThe query may be ".dump" or ".schema" (print the database as SQL), or "-" (read standard input).\n' +
        'Input above 4 MiB, or with over 5,000 writes and no query, has no default timeout and prints only a summary.',
    )
    .action(lazy(async () => (await import('../commands/sql.js')).sql));

  leaf(program, 'backup [file]', 'Write a backup of the database to a file', '0')
    .option('-y, --yes', 'overwrite an existing backup; required for that without a terminal')
    .addHelpText(
      'after',
      '\nThe cluster keeps accepting writes. If the daemon is stopped, the backup is created from its files.',
    )
    .action(lazy(async () => (await import('../commands/backup.js')).backUp));
  withSourceOptions(
    leaf(program, 'restore [backup]', 'Replace the data of the cluster with a backup', '0'),
  )
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action(lazy(async () => (await import('../commands/backup.js')).restore));
}

export function defineDatabase(program: Command, { lazy }: Definitions): void {
  const database = groupOf(program.command('database').description('Maintain the database'));
  leaf(database, 'compact', 'Release the memory and disk space of deleted data on all members', '0')
    .addHelpText('after', '\nWrites wait while the remaining data is copied. Reads continue.')
    .action(lazy(async () => (await import('../commands/compact.js')).compact));
  leaf(
    database,
    'verify',
    "Check the members' files, and compare their copies of the database",
    '0',
  )
    .addHelpText(
      'after',
      '\nWrites continue. A damaged member repairs itself. Exits with 2 unless every member is ok.',
    )
    .action(lazy(async () => (await import('../commands/verify.js')).verify));
}

export function defineImport(program: Command, { lazy }: Definitions): void {
  leaf(program, 'import <file>', 'Copy a SQLite database into the cluster', '0')
    .option('--replace', 'delete the existing rows of the imported tables')
    .option(
      '--exclude <name>',
      'skip a table, view, index or trigger; can be repeated',
      (name, names: string[] = []) => [...names, name],
    )
    .addHelpText(
      'after',
      '\nImports all rows or none. Columns are matched by name, and missing tables are created.',
    )
    .action(lazy(async () => (await import('../commands/import.js')).importDatabase));
}
