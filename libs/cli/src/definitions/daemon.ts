/** The commands that inspect, diagnose and stop one daemon. */
import type { Command } from 'commander';
import { leaf } from '../command-line.js';
import type { DoctorOptions } from '../commands/doctor.js';
import { needsFor, withAddress, FORMATS, type Definitions } from './definitions.js';

const EVENT_FORMATS = 'lines|json';
const DESCRIPTION_FORMATS = 'yaml|json';

export function defineDescribe(program: Command, { perform }: Definitions): void {
  leaf(program, 'describe [address]', 'Show the identity and configuration of a member', '30s')
    .option('-f, --format <format>', DESCRIPTION_FORMATS, 'yaml')
    .addHelpText('after', '\nDescribes the member at the address, or the local member by default.')
    .action((address: string | undefined, options: { readonly format: string }, command: Command) =>
      perform(
        command,
        async (settings) => {
          const { describeMember } = await import('../commands/describe.js');
          return describeMember(withAddress(address, settings), options.format);
        },
        { needs: needsFor(address) },
      ),
    );
}

export function defineStatus(program: Command, { lazy }: Definitions): void {
  leaf(program, 'status', "Show the members' releases and the state of an upgrade", '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await import('../commands/status.js')).showStatus));
}

export function defineEvents(program: Command, { lazy }: Definitions): void {
  leaf(program, 'events', 'Stream the cluster events that this member observes', '0')
    .option('-f, --format <format>', EVENT_FORMATS, 'lines')
    .option('--after <id>', 'resume after the event with this ID (see --format json)')
    .action(
      lazy(async () => (await import('../commands/events.js')).showEvents, { onTimeout: 'end' }),
    );
}

export function defineDoctor(program: Command, { perform, withProgramName }: Definitions): void {
  leaf(program, 'doctor', 'Diagnose the cluster and suggest repairs', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .option('--fix', 'apply the safe repairs')
    .option('-y, --yes', 'skip the confirmation prompt; required without a terminal')
    .addHelpText(
      'after',
      '\nExits with 0 if the cluster is healthy, and with 2 if it finds a problem.',
    )
    .action((options: DoctorOptions, command: Command) =>
      perform(command, async (settings) => {
        const { doctor } = await import('../commands/doctor.js');
        return doctor(settings, options, withProgramName);
      }),
    );
}

export function defineLifecycle(program: Command, { lazy }: Definitions): void {
  leaf(program, 'shutdown', 'Shut down the daemon gracefully', '2m').action(
    lazy(async () => (await import('../commands/shutdown.js')).shutdown),
  );

  leaf(program, 'waitready', 'Wait until the daemon is ready', '0').action(
    lazy(async () => (await import('../commands/waitready.js')).waitReady, { onTimeout: 'own' }),
  );
}

export function defineSupport(program: Command, { lazy }: Definitions): void {
  leaf(
    program,
    'support <file>',
    'Write an archive that describes the cluster, without secrets',
    '0',
  )
    .option('-y, --yes', 'overwrite an existing file; required for that without a terminal')
    .addHelpText(
      'after',
      "\nThe tar.gz archive has the doctor's findings, and the events, metrics and versions of all members.\n" +
        'Its index.json says what could not be collected.',
    )
    .action(
      lazy(async () => (await import('../commands/support.js')).support, {
        needs: 'state-directory',
      }),
    );
}
