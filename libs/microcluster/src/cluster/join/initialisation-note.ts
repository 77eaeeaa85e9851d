/** A note on disk that a bootstrap or join is under way, so that a crash in the middle of it can be undone. */
import { z } from 'zod';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat } from '../../state/state-file.js';

const noteSchema = z.object({
  operation: z.enum(['bootstrap', 'join']),
  name: z.string(),
  /** Whom a joiner asked to be admitted: `ip:port`, and the certificate (PEM) that they show. */
  asked: z.object({ addresses: z.array(z.string()), certificate: z.string() }).optional(),
});

/** Which operation began, for which member name, and who may know of it. */
export type InitialisationNote = z.output<typeof noteSchema>;

const journal = new Journal<InitialisationNote>({
  entry: STATE_LAYOUT.initializationJournal,
  format: jsonFormat(noteSchema, (note) => `${JSON.stringify(note)}\n`),
  onCorrupt: { action: 'assume', value: { operation: 'join', name: '' } },
});

/** Writes the note, or a fuller one; nothing of the operation may be on disk before it. */
export async function beginInitialisation(
  directory: string,
  note: InitialisationNote,
): Promise<void> {
  await journal.begin(directory, note);
}

/**
 * Removes the note: the operation is complete, or undone. Durably: a note that a power cut brings back would
 * undo a member that has been acknowledged.
 */
export async function endInitialisation(directory: string): Promise<void> {
  await journal.end(directory);
}

/** The operation that a crash interrupted, if there is one. A note that cannot be read still says that there is. */
export async function interruptedInitialisation(
  directory: string,
): Promise<InitialisationNote | undefined> {
  return journal.pending(directory);
}
