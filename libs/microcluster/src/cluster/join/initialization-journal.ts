/** The journal of a bootstrap or join in progress, which lets the next start roll back after a crash. */
import { z } from 'zod';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat } from '../../state/state-file.js';

const recordSchema = z.object({
  operation: z.enum(['bootstrap', 'join']),
  name: z.string(),
  /** The members that the joiner contacted: their `ip:port` addresses, and the PEM certificate that they present. */
  asked: z.object({ addresses: z.array(z.string()), certificate: z.string() }).optional(),
});

/** The operation, the member's name, and the peers that may know about the join. */
export type InitializationRecord = z.output<typeof recordSchema>;

const journal = new Journal<InitializationRecord>({
  entry: STATE_LAYOUT.initializationJournal,
  format: jsonFormat(recordSchema, (record) => `${JSON.stringify(record)}\n`),
  onCorrupt: { action: 'assume', value: { operation: 'join', name: '' } },
});

/** Writes or updates the journal. Call this before the operation writes anything else. */
export async function beginInitialization(
  directory: string,
  record: InitializationRecord,
): Promise<void> {
  await journal.begin(directory, record);
}

/**
 * Deletes the journal once the operation is complete or rolled back. The deletion is durable: a journal that reappeared
 * after a power loss would roll back an acknowledged member.
 */
export async function endInitialization(directory: string): Promise<void> {
  await journal.end(directory);
}

/** Returns the operation that a crash interrupted, if any. An unreadable journal still counts as one. */
export async function interruptedInitialization(
  directory: string,
): Promise<InitializationRecord | undefined> {
  return journal.pending(directory);
}
