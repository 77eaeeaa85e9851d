/** `microctl cluster list --watch`: lists the members, and lists them again after each event. */
import { withDaemon } from '../connection.js';
import { describeError } from '../errors.js';
import { assertFormat } from '../output/render.js';
import type { Settings } from '../settings.js';
import { printMembers } from './cluster.js';

/** Events that arrive while a list is being printed cause a single new list. A failed list does not end the watch. */
export async function watchMembers(settings: Settings, format: string): Promise<void> {
  assertFormat(format);
  await withDaemon(settings, async (daemon) => {
    let printing = Promise.resolve();
    let isDue = false;
    let isFirst = true;
    const print = async () => {
      isDue = false;
      try {
        if (!isFirst) settings.terminal.out('\n');
        isFirst = false;
        await printMembers(settings, daemon, format);
      } catch (error) {
        settings.terminal.err(`Error: ${describeError(error)}\n`);
      }
    };
    const show = () => {
      if (isDue) return;
      isDue = true;
      printing = printing.then(print);
    };
    // Print the first list after the stream has opened, so that no change between the list and the first event is
    // missed.
    try {
      for await (const _event of daemon.events({ onOpen: show, signal: settings.signal })) show();
    } finally {
      await printing;
    }
  });
}
