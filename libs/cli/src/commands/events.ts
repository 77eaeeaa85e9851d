/** `microctl events`: streams cluster events. */
import type { StreamedEvent } from '@microcluster/nest/client';
import { escapeControls } from '@microcluster/nest/operator-input';
import { withDaemon } from '../connection.js';
import { isoSeconds } from '../output/iso-seconds.js';
import type { Settings } from '../settings.js';

interface EventsOptions {
  readonly format: string;
  readonly after?: string;
}

/** Prints one line per event until the user interrupts the command, its timeout expires, or the daemon stops. */
export async function showEvents(settings: Settings, options: EventsOptions): Promise<void> {
  const print = printerOf(options.format);
  const { after } = options;
  const from = after === undefined ? {} : { lastEventId: after };
  await withDaemon(settings, async (daemon) => {
    for await (const event of daemon.events({ ...from, signal: settings.signal })) {
      settings.terminal.out(`${escapeControls(print(event))}\n`);
    }
  });
}

type Printer = (event: StreamedEvent) => string;

const PRINTERS: Readonly<Record<string, Printer>> = {
  lines: (event) => `${isoSeconds(event.time)}  ${formatEvent(event)}`,
  json: (event) => JSON.stringify(event),
};

function printerOf(format: string): Printer {
  const printer = Object.hasOwn(PRINTERS, format) ? PRINTERS[format] : undefined;
  if (printer === undefined) throw new Error(`Invalid format "${format}"`);
  return printer;
}

function formatEvent(event: StreamedEvent): string {
  switch (event.type) {
    case 'member-joined':
      return `${event.member} joined at ${event.address}${event.role && ` as ${event.role}`}`;
    case 'member-left':
      return `${event.member} left`;
    case 'address-changed':
      return `${event.member} is now at ${event.to} (was ${event.from})`;
    case 'role-changed':
      return `${event.member} is now ${event.to} (was ${event.from})`;
    case 'leader-changed':
      return `leader changed to ${event.to ?? 'none'} (was ${event.from ?? 'none'})`;
    case 'member-offline':
      return `${event.member} is offline (last heartbeat ${isoSeconds(event.last_heartbeat)})`;
    case 'member-online':
      return `${event.member} is online again`;
    case 'schema-upgraded':
      return `${event.member} upgraded to ${versionOf(event.to)} (was ${versionOf(event.from)})`;
    case 'certificate-updated':
      return `${event.member} presents a new certificate "${event.certificate}": ${event.to}`;
    case 'database-repaired':
    case 'backup-failed':
    case 'backup-recovered':
      return `${event.member}: ${event.message}`.replaceAll('\n', ' ');
    case 'feature':
      return `${event.feature} on ${event.member}: ${event.message}`.replaceAll('\n', ' ');
    case 'gap':
      return `events may be missing before this one (the daemon has none after "${event.after}")`;
  }
}

function versionOf({ internal, external }: { internal: number; external: number }): string {
  return `application schema ${external} and framework schema ${internal}`;
}
