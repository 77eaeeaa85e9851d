/** The commands that create a cluster and change its membership. */
import type { Command } from 'commander';
import { commaList, groupOf, isTimeoutGiven, leaf, withTargetOption } from '../command-line.js';
import type { RemoveOptions } from '../commands/remove.js';
import type { Settings } from '../settings.js';
import { needsFor, withAddress, FORMATS, type Definitions } from './definitions.js';

interface ListOptions {
  readonly local?: boolean;
  readonly format: string;
  readonly watch?: boolean;
}

export function defineInit(program: Command, { name, lazy }: Definitions): void {
  leaf(program, 'init <name> <address>', 'Bootstrap a new cluster or join an existing one', '5m')
    .option('--bootstrap', 'bootstrap a new cluster')
    .option('--rebuild', 'bootstrap a cluster that starts the application only after a restore')
    .option(
      '--token <token>',
      'join the cluster that issued this token; - reads it from standard input',
    )
    .option('--token-file <file>', 'join with the token in this file')
    .option('--config <key=value>', 'setting passed to the hooks; can be repeated', commaList, [])
    .addHelpText(
      'after',
      '\nExamples:\n' +
        `  ${name} init c1 10.0.0.1:9000 --bootstrap\n` +
        `  ssh c1 ${name} tokens add c2 | ${name} init c2 10.0.0.2:9000 --token -\n\n` +
        'On a terminal, init prompts for the token if you pass none. Every user of the\n' +
        'machine can read a token that is passed as an argument.',
    )
    .action(
      lazy(async () => (await import('../commands/init.js')).init, { needs: 'state-directory' }),
    );
}

export function defineStartEmpty(program: Command, { lazy }: Definitions): void {
  leaf(program, 'start-empty', 'Start a cluster that awaits a restore without a backup', '30s')
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .action(lazy(async () => (await import('../commands/start-empty.js')).startEmpty));
}

export function defineCluster(
  program: Command,
  { lazy, perform, withProgramName }: Definitions,
): void {
  const cluster = groupOf(
    program.command('cluster').description('List, remove and recover members'),
  );
  leaf(cluster, 'list [address]', 'List the members of the cluster', '30s')
    .option('-l, --local', 'read the state directory instead of querying the daemon')
    .option('-f, --format <format>', FORMATS, 'table')
    .option('-w, --watch', 'print the list again after each cluster event')
    .addHelpText(
      'after',
      '\nWith an address, the member at that address is queried.' +
        "\nWith --local, this member's row also shows the position of its Raft log.",
    )
    .action((address: string | undefined, options: ListOptions, command: Command) => {
      if (options.local && address !== undefined) {
        throw new Error('--local reads the state directory of this machine; leave out the address');
      }
      const needs = options.local ? 'state-directory' : needsFor(address);
      return options.watch
        ? perform(
            command,
            (settings) => watchList(withAddress(address, settings), command, options),
            { onTimeout: 'end', needs },
          )
        : perform(
            command,
            async (settings) => {
              const { listMembers, listLocalMembers } = await import('../commands/cluster.js');
              return (options.local ? listLocalMembers : listMembers)(
                withAddress(address, settings),
                options.format,
              );
            },
            { needs },
          );
    });
  leaf(cluster, 'edit', 'Recover a cluster that has lost its quorum', '0')
    .option('--lost <names>', 'permanently lost members, such as c2,c3', commaList, [])
    .option(
      '--discard-damaged-data',
      "keep this member's log up to its damage, and lose the later writes",
    )
    .option(
      '-y, --yes',
      'skip the confirmation prompt; required with either option above if there is no terminal',
    )
    .addHelpText(
      'after',
      '\nRun it on one member while all daemons are stopped. With --lost, the remaining members become the voters.' +
        '\nWithout it, you can change addresses, but not the voters: the command opens $EDITOR, or reads the list from standard' +
        '\ninput if that is not a terminal.' +
        '\n\nIf most voters are damaged, run it on an intact member, and leave the list unchanged. If none is intact, use' +
        '\n--discard-damaged-data, which keeps the list, and says what is lost before it asks for confirmation.' +
        '\n\nFirst run the doctor on another machine. If the other members still run behind a network fault, this command' +
        '\ncreates a second cluster. They accept writes until they reach this one, which lacks them.',
    )
    .action(
      lazy(async () => (await import('../commands/cluster-edit.js')).editCluster, {
        needs: 'state-directory',
      }),
    );
  leaf(cluster, 'load', 'Load the recovery archive of another member', '0')
    .option('--discard-newer-data', 'load it even if this member has data that the archive lacks')
    .addHelpText(
      'after',
      '\nCopy recovery_db.tar.gz into the state directory first. The daemon must be stopped.' +
        '\nA daemon also loads the archive at startup, but never discards newer data.',
    )
    .action(
      lazy(async () => (await import('../commands/cluster-load.js')).loadArchive, {
        needs: 'state-directory',
      }),
    );
  leaf(cluster, 'remove <name>', 'Remove a member from the cluster', '5m')
    .option('-f, --force', 'remove it even if it is unreachable or a hook fails')
    .option('--address <address>', 'address of a member that exists only in the Raft configuration')
    .option('--dry-run', 'show the effect on quorum and roles, and change nothing')
    .option('-y, --yes', 'skip the confirmation prompt; implied without a terminal')
    .action((name: string, options: RemoveOptions, command: Command) =>
      perform(command, async (settings) => {
        const { removeMember } = await import('../commands/remove.js');
        return removeMember(settings, name, options, withProgramName);
      }),
    );
  leaf(cluster, 'reset <name>', 'Delete a cluster that has only this member, with all data', '5m')
    .option('-f, --force', 'reset it even if a hook fails')
    .option('-y, --yes', 'skip the confirmation prompt; required if there is no terminal')
    .action(
      lazy(async () => (await import('../commands/reset.js')).resetMember, {
        needs: 'state-directory',
      }),
    );
  leaf(cluster, 'transfer-leadership [name]', 'Make another voter the leader', '1m')
    .addHelpText('after', '\nWithout a name, the daemon chooses a voter that is online.')
    .action(
      lazy(async () => (await import('../commands/transfer-leadership.js')).transferLeadership),
    );
  withTargetOption(
    leaf(cluster, 'open-server <name> [address]', 'Open or move one server of a member', '30s'),
  )
    .addHelpText(
      'after',
      '\nWithout an address, the server listens on the one that the application declares.',
    )
    .action(lazy(async () => (await import('../commands/servers.js')).openServer));
  withTargetOption(leaf(cluster, 'close-server <name>', 'Close one server of a member', '30s'))
    .addHelpText('after', '\nThe server stays closed after a restart.')
    .action(lazy(async () => (await import('../commands/servers.js')).closeServer));
}

/** The default timeout is meant for a single list, so it does not apply to a watch. */
async function watchList(
  settings: Settings,
  command: Command,
  options: ListOptions,
): Promise<void> {
  if (options.local)
    throw new Error('--watch needs the daemon and cannot be combined with --local');
  const { watchMembers } = await import('../commands/watch.js');
  return watchMembers(
    isTimeoutGiven(command) ? settings : { ...settings, timeoutMs: 0 },
    options.format,
  );
}
