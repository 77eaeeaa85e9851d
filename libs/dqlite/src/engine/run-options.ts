/** The checks of a call that both engines make. */
import { DqliteError } from '../errors/index.js';
import type { Statement } from '../sql/statement.js';
import type { SqlCallOptions } from './engine.js';

/** @throws DqliteError `MISUSE` if the options of `run()` carry further statements, which would be lost silently */
export function checkRunOptions(options: SqlCallOptions | undefined): void {
  if (options === undefined || !('batch' in options || 'followedBy' in options)) return;
  const reason = "it has no options 'batch' and 'followedBy'; pass the statements to batch()";
  throw new DqliteError('MISUSE', { what: 'run()', reason });
}

/** @throws DqliteError `STATEMENT_REFUSED` unless the statement is a read */
export function checkStreamed({ kind }: Statement): void {
  if (kind === 'read') return;
  const reason = 'only statements that read can be streamed';
  throw new DqliteError('STATEMENT_REFUSED', { statement: 'A streamed statement', reason });
}
