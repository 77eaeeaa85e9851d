/** The commands that install a signed update file on all members. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import { FORMATS, type Definitions } from './definitions.js';

const YES = 'skip the confirmation prompt; required without a terminal';

const load = () => import('../commands/update.js');

export function defineUpdate(program: Command, { lazy }: Definitions): void {
  const group = groupOf(program.command('update').description('Update the cluster from a file'));
  group.usage('[install] <file> | status | cancel');
  leaf(group, 'install <file>', 'Install a signed update file, one member at a time', '0', {
    isDefault: true,
  })
    .option('--dry-run', 'check the file and show the plan, and install nothing')
    .option('-y, --yes', YES)
    .addHelpText('after', '\nCtrl-C stops only the progress display. The update continues.')
    .action(lazy(async () => (await load()).install));
  leaf(group, 'status', "Show the members' versions, the plan and the last update", '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await load()).showStatus));
  leaf(group, 'cancel', 'Discard the plan, or roll back the running update', '30s')
    .option('-y, --yes', YES)
    .action(lazy(async () => (await load()).cancel));
}
