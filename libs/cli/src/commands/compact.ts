/** `microctl database compact`: releases the space of deleted data. */
import { compactionReplySchema } from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, requestCurrent } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** Prints the sizes, and the members that have yet to release the space. */
export async function compact(settings: Settings): Promise<void> {
  const response = await withProgress(settings, 'Compacting the database', () =>
    requestCurrent(settings, 'POST', '/core/1.0/database/compact'),
  );
  const reply = parseResponse(compactionReplySchema, 'the compaction', response);
  const [before, after] = [reply.size_before, reply.size_after].map(
    (bytes) => `${(bytes / 2 ** 20).toFixed(1)} MiB`,
  );
  settings.terminal.out(`Compacted the database from ${before} to ${after}\n`);
  for (const name of reply.pending) {
    settings.terminal.out(`${visible(name)} will release the space when it has caught up\n`);
  }
}
