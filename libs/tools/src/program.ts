/** The commands and their options. Each action imports its file in `commands`, so a command loads only its own code. */
import { createRequire } from 'node:module';
import { Command } from 'commander';

const { version } = createRequire(import.meta.url)('../package.json') as { version: string };

export function createProgram(): Command {
  const program = new Command('microcluster')
    .description('Develop and package the application in the current folder.')
    .version(version)
    .showHelpAfterError('Run with --help for usage.');

  // For example:
  // program.command('name').action(async (options) => (await import('./commands/name.js')).run(options));

  program
    .command('bundle')
    .description('Build a folder with the daemon, its command line and the engine')
    .option('--out <folder>', 'the output folder', 'bundle')
    .option('--node', 'include the running Node')
    .option('--no-build', 'do not run "npm run build" first')
    .action(async (flags) => (await import('./commands/bundle.js')).run(flags));

  return program;
}
