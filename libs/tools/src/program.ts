/** The commands and their options. Each action imports its file in `commands`, so a command loads only its own code. */
import { createRequire } from 'node:module';
import { Command, InvalidArgumentError, Option } from 'commander';

const { version } = createRequire(import.meta.url)('../package.json') as { version: string };

export function createProgram(): Command {
  const program = new Command('microcluster')
    .description('Develop and package the application in the current folder.')
    .version(version)
    // Hide URLs, because the message repeats excess arguments and a mistyped option's value, which can contain a password.
    .configureOutput({
      outputError: (text, write) =>
        write(text.replace(/(?<=but got \d+): .*\./s, '.').replace(/:\/\/.*(?=')/, '://...')),
    })
    .showHelpAfterError('Run with --help for usage.');

  program
    .command('dev')
    .description('Run a cluster on this machine, and restart it when the code changes')
    .option(
      '--members <count>',
      'the number of members (default: 3, 1 on macOS, or as many as last time)',
      integer(1, 9),
    )
    .option(
      '--port <port>',
      "the first member's HTTP port, or 0 for any (default: the first free one from 3000)",
      integer(0, 65_500),
    )
    .option(
      '--inspect [port]',
      'open a debugger port for each member (default: the first free ones from 9229)',
      integer(1_024, 65_400),
    )
    .option(
      '--data <name>',
      'move the current data aside, and use the data with this name, which is empty at first',
      dataName,
    )
    .option('--reset', "delete the cluster's data first")
    .action(async (flags) => (await import('./commands/dev.js')).run(flags));

  const migration = program
    .command('migration')
    .description('Compare the entities with the migrations');

  migration
    .command('generate')
    .description('Write the migration that the entities need, and append it to the list')
    .argument('<name>', 'what the migration does, such as add-due-date')
    .option(
      '--rename <table.old=new>',
      'rename a column, or a table with old=new (repeatable)',
      collect,
    )
    .option('--drop <table.column>', 'drop a column that looks renamed (repeatable)', collect)
    .option(
      '--accept-drop <table.column>',
      'accept a reported drop of a column, table, index or trigger (repeatable)',
      collect,
    )
    .option(
      '--accept-constraints',
      'change foreign keys and unique constraints without a pause, although writes can then fail',
    )
    .action(async (name, flags) => (await import('./commands/migration.js')).generate(name, flags));

  migration
    .command('check')
    .description('Fail if a migration is missing, loses data, or is wrongly marked with expand()')
    .option('--no-build', 'do not run the build script first')
    .action(async (flags) => (await import('./commands/migration.js')).check(flags));

  const data = program
    .command('data')
    .description("Copy the entities' rows between a running cluster and another database");

  const importData = data
    .command('import')
    .description('Copy the rows from PostgreSQL or MySQL, and report schema differences')
    .requiredOption('--from <url>', 'postgres://USER:PASSWORD@HOST/DATABASE, or mysql://...')
    .option('--replace', 'delete the rows that the imported tables have')
    .action(async (flags) => (await import('./commands/data.js')).importData(flags));

  const exportData = data
    .command('export')
    .description('Copy the rows into an empty PostgreSQL database, or into its empty tables')
    .requiredOption('--to <url>', 'postgres://USER:PASSWORD@HOST/DATABASE')
    .action(async (flags) => (await import('./commands/data.js')).exportData(flags));

  for (const command of [importData, exportData]) {
    command
      .addOption(
        new Option(
          '--state-dir <dir>',
          "a running member's state directory; by default, that of the development cluster",
        ).env('STATE_DIR'),
      )
      .option('--exclude <table>', 'leave a table out (repeatable)', collect)
      .option('--no-build', 'do not run the build script first');
  }

  program
    .command('bundle')
    .description('Build a folder with the daemon, its command line and the engine')
    .option('--out <folder>', 'the output folder', 'bundle')
    .option('--node', 'include the running Node')
    .option('--no-build', 'do not run the build script first')
    .option('--no-check', 'do not run "migration check"')
    .action(async (flags) => (await import('./commands/bundle.js')).run(flags));

  program
    .command('deb')
    .description('Build a Debian package with the bundle, Node and a systemd service')
    .option('--out <folder>', 'the folder for the package', '.')
    .addOption(
      new Option('--compression <type>', 'xz is the smallest, and none the fastest')
        .choices(['xz', 'gzip', 'none'])
        .default('xz'),
    )
    .addOption(signingKeyOption('also write an update file, signed with this private key'))
    .option('--notes <file>', 'a text file with the release notes for the update file')
    .option('--no-build', 'do not run the build script first')
    .option('--no-check', 'do not run "migration check"')
    .action(async (flags) => (await import('./commands/deb.js')).run(flags));

  const update = program.command('update').description('Make signed update files for customers');

  update
    .command('generate-key')
    .description('Write a private key for signing updates, and print its public key')
    .argument('<file>', 'a new file outside the project')
    .action(async (file) => (await import('./commands/update.js')).generateKey(file));

  update
    .command('sign')
    .description('Write a signed update file from Debian packages')
    .argument('<packages...>', 'the .deb files of one release, one for each architecture')
    .addOption(signingKeyOption('the private key').makeOptionMandatory())
    .option('--notes <file>', 'a text file with the release notes')
    .option('--out <folder>', "the folder for the update file (default: the first package's)")
    .action(async (files, flags) => (await import('./commands/update.js')).sign(files, flags));

  return program;
}

function signingKeyOption(description: string): Option {
  return new Option('--signing-key <file>', `${description} (repeatable)`)
    .env('MICROCLUSTER_SIGNING_KEY_FILE')
    .argParser(collect);
}

function collect(value: string, earlier: readonly string[] = []): string[] {
  return [...earlier, value];
}

function dataName(text: string): string {
  // Ignore the case, as the default file system of macOS does.
  if (/^\w[\w./-]{0,79}$/.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError(
    'Use up to 80 letters, digits and "_./-", and begin with a letter.',
  );
}

function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}
