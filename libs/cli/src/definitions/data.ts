/** The commands that read and write the data. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { RestoreFlags } from '../commands/backup.js';
import type { ListFlags, SourceFlags } from '../commands/stored-backups.js';
import { FORMATS, type Definitions } from './definitions.js';

export function defineData(program: Command, { perform }: Definitions): void {
  leaf(program, 'sql <query>', 'Run SQL on the database of the cluster', '30s')
    .option('--transaction', 'run all statements in one transaction')
    .addHelpText(
      'after',
      '\nThe query may be ".dump" or ".schema" (print the database as SQL), or "-" (read standard input).\n' +
        'Input above 4 MiB is streamed, has no default timeout, and prints only a summary.',
    )
    .action((query: string, options: { readonly transaction?: boolean }, command: Command) =>
      perform(command, async (settings) => {
        const { sql } = await import('../commands/sql.js');
        return sql(settings, query, options);
      }),
    );

  leaf(program, 'backup [file]', 'Write a backup of the database to a file', '0')
    .option('-y, --yes', 'overwrite an existing backup without prompting')
    .addHelpText(
      'after',
      '\nThe cluster keeps accepting writes. If the daemon is stopped, the backup is created from its files.',
    )
    .action((file: string | undefined, options: { readonly yes?: boolean }, command: Command) =>
      perform(command, async (settings) => {
        const { backUp } = await import('../commands/backup.js');
        return backUp(settings, file, options.yes === true);
      }),
    );
  withSourceOptions(
    leaf(program, 'restore [backup]', 'Replace the data of the cluster with a backup', '0'),
  )
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action((source: string | undefined, options: RestoreFlags, command: Command) =>
      perform(command, async (settings) => {
        const { restore } = await import('../commands/backup.js');
        return restore(settings, source, options);
      }),
    );
}

export function defineDatabase(program: Command, { perform }: Definitions): void {
  const database = groupOf(program.command('database').description('Maintain the database'));
  leaf(database, 'compact', 'Release the memory and disk space of deleted data on all members', '0')
    .addHelpText('after', '\nWrites wait while the remaining data is copied. Reads continue.')
    .action((_options: unknown, command: Command) =>
      perform(command, async (settings) => {
        const { compact } = await import('../commands/compact.js');
        return compact(settings);
      }),
    );
}

export function defineBackups(program: Command, { perform }: Definitions): void {
  const backups = groupOf(program.command('backups').description('List and verify stored backups'));
  withS3Options(
    leaf(backups, 'list [location]', 'List the scheduled backups in a directory or in S3', '0'),
  )
    .option('-f, --format <format>', FORMATS, 'table')
    .addHelpText(
      'after',
      '\nThe location is a directory or s3://BUCKET/PREFIX. Default: the destinations of the daemon.',
    )
    .action((location: string | undefined, options: ListFlags, command: Command) =>
      perform(
        command,
        async (settings) => {
          const { list } = await import('../commands/stored-backups.js');
          return list(settings, location, options);
        },
        { needs: 'nothing' },
      ),
    );
  withSourceOptions(
    leaf(backups, 'verify [backup]', 'Check that a backup is intact and can be decrypted', '0'),
  ).action((source: string | undefined, options: SourceFlags, command: Command) =>
    perform(
      command,
      async (settings) => {
        const { verify } = await import('../commands/stored-backups.js');
        return verify(settings, source, options);
      },
      { needs: 'nothing' },
    ),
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

export function defineImport(program: Command, { perform }: Definitions): void {
  leaf(program, 'import <file>', 'Copy a SQLite database into the cluster', '0')
    .option('--replace', 'delete the existing rows of the imported tables')
    .option(
      '--exclude <table>',
      'skip a table or view; can be repeated',
      (name, names: string[] = []) => [...names, name],
    )
    .addHelpText(
      'after',
      '\nImports all rows or none. Columns are matched by name, and missing tables are created.',
    )
    .action(
      (
        file: string,
        options: { readonly replace?: boolean; readonly exclude?: string[] },
        command: Command,
      ) =>
        perform(command, async (settings) => {
          const { importDatabase } = await import('../commands/import.js');
          return importDatabase(settings, file, options);
        }),
    );
}
