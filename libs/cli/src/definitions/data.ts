/** The commands that read and write the data. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { SourceFlags } from '../commands/stored-backups.js';
import { FORMATS, type Definitions } from './definitions.js';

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

export function defineBackups(program: Command, { lazy }: Definitions): void {
  const backups = groupOf(program.command('backups').description('List and verify stored backups'));
  withS3Options(
    leaf(backups, 'list [location]', 'List the scheduled backups in a directory or in S3', '0'),
  )
    .option('-f, --format <format>', FORMATS, 'table')
    .addHelpText(
      'after',
      '\nThe location is a directory or s3://BUCKET/PREFIX. Default: the destinations of the daemon.',
    )
    .action(
      lazy(async () => (await import('../commands/stored-backups.js')).list, { needs: 'nothing' }),
    );
  withSourceOptions(
    leaf(backups, 'verify [backup]', 'Check that a backup is intact and can be decrypted', '0'),
  ).action(
    lazy(async () => (await import('../commands/stored-backups.js')).verify, { needs: 'nothing' }),
  );
}

function withSourceOptions(command: Command): Command {
  command
    .option('--latest', "use the newest backup in a directory or S3 prefix; default: the daemon's")
    .option('-i, --identity <file>', 'decrypt with the age private key in this file')
    .addHelpText('after', '\nThe backup is a file or s3://BUCKET/KEY.')
    .hook('preAction', () => {
      if (command.args.length > 0 || command.opts<SourceFlags>().latest === true) return;
      command.error(
        "error: missing required argument 'backup'; pass a file, an s3:// URL, or --latest",
      );
    });
  return withS3Options(command);
}

function withS3Options(command: Command): Command {
  return command
    .option('--endpoint <url>', 'URL of the S3 server [env: AWS_ENDPOINT_URL_S3]')
    .option('--addressing-style <style>', 'path, or virtual for the bucket in the host name')
    .option('--region <region>', 'region of the bucket [env: AWS_REGION]')
    .option('--credentials-file <file>', 'AWS credentials file, instead of AWS_ACCESS_KEY_ID');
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
