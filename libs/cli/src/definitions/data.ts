/** The commands that read and write the data. */
import type { Command } from 'commander';
import { leaf } from '../command-line.js';
import type { Definitions } from './definitions.js';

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
  leaf(program, 'restore <file>', 'Replace the data of the cluster with a backup', '0')
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action((file: string, options: { readonly yes?: boolean }, command: Command) =>
      perform(command, async (settings) => {
        const { restore } = await import('../commands/backup.js');
        return restore(settings, file, options.yes === true);
      }),
    );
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
