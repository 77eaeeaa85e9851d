/** The commands that inspect, diagnose and stop one daemon. */
import type { Command } from 'commander';
import { leaf } from '../command-line.js';
import type { DoctorOptions } from '../commands/doctor.js';
import type { EventsOptions } from '../commands/events.js';
import { withAddress, FORMATS, type Definitions } from './definitions.js';

const EVENT_FORMATS = 'lines|json';
const DESCRIPTION_FORMATS = 'yaml|json';

export function defineDescribe(program: Command, { perform }: Definitions): void {
  leaf(program, 'describe [address]', 'Show what a member is and how it is configured', '30s')
    .option('-f, --format <format>', DESCRIPTION_FORMATS, 'yaml')
    .addHelpText('after', '\nWith an address, it is the member there; otherwise the local one.')
    .action((address: string | undefined, options: { readonly format: string }, command: Command) =>
      perform(command, async (settings) => {
        const { describeMember } = await import('../commands/describe.js');
        return describeMember(withAddress(address, settings), options.format);
      }),
    );
}

export function defineEvents(program: Command, { perform }: Definitions): void {
  leaf(program, 'events', 'Show what happens to the cluster, as this member notices it', '0')
    .option('-f, --format <format>', EVENT_FORMATS, 'lines')
    .option('--after <id>', 'begin after the event with this id (see --format json)')
    .action((options: EventsOptions, command: Command) =>
      perform(
        command,
        async (settings) => {
          const { showEvents } = await import('../commands/events.js');
          return showEvents(settings, options);
        },
        'end',
      ),
    );
}

export function defineMaintenance(
  program: Command,
  { perform, withProgramName }: Definitions,
): void {
  leaf(program, 'doctor', 'Compare what all members know, and say how to repair it', '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .option('--fix', 'carry out the repairs that are safe')
    .option('-y, --yes', 'repair without asking; needed where nobody can be asked')
    .addHelpText('after', '\nExits with 0 when nothing is wrong, with 2 when something is.')
    .action((options: DoctorOptions, command: Command) =>
      perform(command, async (settings) => {
        const { doctor } = await import('../commands/doctor.js');
        return doctor(settings, options, withProgramName);
      }),
    );

  leaf(program, 'shutdown', 'Stop the daemon', '2m').action((_options: unknown, command: Command) =>
    perform(command, async (settings) => {
      const { shutdown } = await import('../commands/shutdown.js');
      return shutdown(settings);
    }),
  );

  leaf(program, 'waitready', 'Wait until the daemon is ready', '0').action(
    (_options: unknown, command: Command) =>
      perform(
        command,
        async (settings) => {
          const { waitReady } = await import('../commands/waitready.js');
          return waitReady(settings);
        },
        'own',
      ),
  );
}
