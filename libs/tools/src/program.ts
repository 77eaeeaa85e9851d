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

  return program;
}
