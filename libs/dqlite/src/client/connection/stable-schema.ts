/**
 * Keeps the schema from changing between a connection's schema refresh and its `SELECT *`. An unpatched server would
 * send the values of the new columns under the names of the old ones.
 */
import { toError } from '../../errors/index.js';
import { Deadline } from '../deadline.js';
import type { Statement } from '../../sql/statement.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { encodeCommand, requestOne } from './exchanges.js';
import { CLEAN_UP_MS } from './statement-runner.js';
import type { TransactionState } from './transaction-state.js';

const BEGIN = encodeCommand('BEGIN');
const ROLLBACK = encodeCommand('ROLLBACK');

/**
 * Opens a read transaction if the statement needs one. `transaction` does not record it, so a lost read can still be
 * retried. The caller must hold the session lock until the transaction has ended.
 *
 * @returns an idempotent function that ends the transaction, or else closes the connection. It never rejects.
 */
export function holdSchema(
  channel: Channel,
  server: Capabilities,
  transaction: TransactionState,
  { kind, followsSchema }: Statement,
): (() => Promise<unknown>) | undefined {
  if (server.isPinned || !followsSchema) return undefined;
  if (kind !== 'read' || transaction.status !== 'none') return undefined;
  channel.notify(BEGIN);
  const end = async (): Promise<void> => {
    try {
      const deadline = new Deadline({ deadlineMs: CLEAN_UP_MS });
      await requestOne(channel, 'result', ROLLBACK, 'none', deadline);
    } catch (error) {
      channel.destroy(toError(error));
    }
  };
  let ended: Promise<void> | undefined;
  return () => (ended ??= end());
}
