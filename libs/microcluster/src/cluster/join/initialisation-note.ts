/** The journal of a bootstrap or join in progress, which lets the next start roll back after a crash. */
import { z } from 'zod';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat } from '../../state/state-file.js';

const noteSchema = z.object({
  operation: z.enum(['bootstrap', 'join']),
  name: z.string(),
  /** The members that the joiner contacted: their `ip:port` addresses, and the PEM certificate that they present. */
  asked: z.object({ addresses: z.array(z.string()), certificate: z.string() }).optional(),
});

/** The operation, the member's name, and the peers that may know about the join. */
export type InitialisationNote = z.output<typeof noteSchema>;

const journal = new Journal<InitialisationNote>({
  entry: STATE_LAYOUT.initializationJournal,
  format: jsonFormat(noteSchema, (note) => `${JSON.stringify(note)}\n`),
  onCorrupt: { action: 'assume', value: { operation: 'join', name: '' } },
});

/** Writes or updates the journal. Call this before the operation writes anything else. */
export async function beginInitialisation(
  directory: string,
  note: InitialisationNote,
): Promise<void> {
  await journal.begin(directory, note);
}

/**
 * Deletes the journal once the operation is complete or rolled back. The deletion is durable: a journal that reappeared
 * after a power loss would roll back an acknowledged member.
 */
export async function endInitialisation(directory: string): Promise<void> {
  await journal.end(directory);
}

/** Returns the operation that a crash interrupted, if any. An unreadable journal still counts as one. */
export async function interruptedInitialisation(
  directory: string,
): Promise<InitialisationNote | undefined> {
  return journal.pending(directory);
}
