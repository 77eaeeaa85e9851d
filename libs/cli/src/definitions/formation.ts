/** The commands for clusters that form with a shared secret. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { Terminal } from '../terminal.js';
import type { Definitions } from './definitions.js';

/** Needs neither a daemon nor a state directory. */
export function defineSecret(program: Command, terminal: Terminal): void {
  const secret = groupOf(program.command('secret').description('Manage the shared secret'));
  secret
    .command('generate [file]')
    .showHelpAfterError()
    .description('Generate the secret with which machines form a cluster')
    .addHelpText(
      'after',
      '\nCreates the file with mode 0600, and never overwrites one.\nWithout a file, prints the secret.',
    )
    .action(async (file: string | undefined) => {
      const { generateSecret } = await import('../commands/secret.js');
      await generateSecret(terminal, file);
    });
}

export function defineFormation(program: Command, { lazy }: Definitions): void {
  const formation = groupOf(
    program.command('formation').description('Manage machines that join with the secret'),
  );
  leaf(
    formation,
    'admit <name>',
    'Let a removed member join again; run it on a member',
    '30s',
  ).action(lazy(async () => (await import('../commands/formation.js')).admit));
  leaf(formation, 'reset', 'Let this machine form or join a different cluster', '30s')
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action(lazy(async () => (await import('../commands/formation.js')).reset));
}
