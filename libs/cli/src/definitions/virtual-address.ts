/** The commands that change the virtual address, and the one that configures keepalived, which needs no daemon. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { Terminal } from '../terminal.js';
import type { Definitions } from './definitions.js';

export function defineVirtualAddress(
  program: Command,
  { environment, lazy }: Definitions,
  terminal: Terminal,
): void {
  const group = groupOf(
    program.command('virtual-address').description('Manage the virtual address'),
  );
  leaf(group, 'set <address>', 'Set the virtual address of the whole cluster', '60s')
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action(lazy(async () => (await import('../commands/virtual-address.js')).setVirtualAddress));
  leaf(group, 'clear', 'Clear the virtual address of the whole cluster', '60s')
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action(lazy(async () => (await import('../commands/virtual-address.js')).clearVirtualAddress));
  group
    .command('config')
    .showHelpAfterError()
    .description("Print keepalived's configuration for this machine")
    .addHelpText('after', "\nRun it with the daemon's environment variables.")
    .action(async (_options: unknown, command: Command) => {
      const { keepalivedConfig } = await import('@microcluster/nest/internal/keepalived');
      const { stateDir = environment['STATE_DIR'] } = command.optsWithGlobals<{
        stateDir?: string;
      }>();
      terminal.out(await keepalivedConfig(environment, stateDir));
    });
}
