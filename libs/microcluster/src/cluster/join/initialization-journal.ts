/** The journal of a bootstrap or join in progress, which lets the next start roll back after a crash. */
import { z } from 'zod';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat } from '../../state/state-file.js';

/** How often a rollback may start the `preRemove` hook. A hook that crashes the process must not block every start. */
export const CLEANUP_ATTEMPTS = 3;

const recordSchema = z.object({
  operation: z.enum(['bootstrap', 'join']),
  name: z.string(),
  address: z.string().optional(),
  /** The remaining attempts of `preRemove`. It is 0 while the application has nothing to undo. */
  cleanupAttempts: z.int(),
  /** Whether the hooks may have used the database. */
  hasDatabase: z.boolean().optional(),
  /** Whether every `preInit` hook has accepted the machine. Absent if that is unknown, as in an unreadable journal. */
  isAccepted: z.boolean().optional(),
  /** The members that the joiner contacted: their `ip:port` addresses, and the PEM certificate that they present. */
  asked: z.object({ addresses: z.array(z.string()), certificate: z.string() }).optional(),
});

/** The operation, the member, what its hooks may have done, and the peers that may know about the join. */
export type InitializationRecord = z.output<typeof recordSchema>;

/**
 * Begin it before the operation writes anything else, and end it once the operation is complete or rolled back. An
 * unreadable journal still counts as an interrupted operation.
 */
export const initializationJournal = new Journal<InitializationRecord>({
  entry: STATE_LAYOUT.initializationJournal,
  format: jsonFormat(recordSchema, (record) => `${JSON.stringify(record)}\n`),
  onCorrupt: {
    action: 'assume',
    value: { operation: 'join', name: '', cleanupAttempts: CLEANUP_ATTEMPTS },
  },
});

/** The record of one operation. It is also kept in memory, so that a failing disk does not prevent the rollback. */
export class InitializationProgress {
  constructor(
    private readonly directory: string,
    private current: InitializationRecord,
  ) {}

  get record(): InitializationRecord {
    return this.current;
  }

  /** Writes the changed record to the journal. */
  save(change: Partial<InitializationRecord> = {}): Promise<void> {
    this.current = { ...this.current, ...change };
    return initializationJournal.begin(this.directory, this.current);
  }
}
