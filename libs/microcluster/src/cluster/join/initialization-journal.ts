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

/**
 * Begin it before the operation writes anything else, and end it once the operation is complete or rolled back. An
 * unreadable journal still counts as an interrupted operation.
 */
export const initializationJournal = new Journal<InitializationRecord>({
  entry: STATE_LAYOUT.initializationJournal,
  format: jsonFormat(recordSchema, (record) => `${JSON.stringify(record)}\n`),
  onCorrupt: { action: 'assume', value: { operation: 'join', name: '' } },
});
