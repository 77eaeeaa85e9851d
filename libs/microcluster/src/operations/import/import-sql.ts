/** Runs a SQL script of any size from a file. */
import { createReadStream } from 'node:fs';
import { rejectClusterTableChange } from '../../database/tables/cluster-tables.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { withConnection, type ConnectionSource } from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { scriptStatements, type ScriptStatement } from '../../database/sql/script-statements.js';
import { BatchRun } from '../../database/sql/sql-batch.js';
import { describeStatement } from '../../database/sql/sql-splitter.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { decodeChunksWithoutLoss } from '../../protocol/operator-input/decode-text.js';
import type { ImportedSql, ImportRun } from './import-protocol.js';

export interface SqlImportRun extends ImportRun {
  /** Run all statements in one transaction. Default `false`. */
  readonly transaction?: boolean;
}

/**
 * Validates the whole script, and then runs it with the same rules as `POST /core/control/sql`.
 *
 * @throws InvalidValueError if validation fails, before any statement has run; otherwise the errors of {@link BatchRun}
 */
export async function importSql(
  engine: ConnectionSource,
  file: string,
  { signal, onProgress, onRead, transaction = false }: SqlImportRun,
): Promise<ImportedSql> {
  const total = await checkScript(file, signal);
  return withConnection(engine, signal, async (connection) => {
    const limits = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
    const batch = new BatchRun(connection, limits, transaction);
    const imported = { statements: 0, rows: 0, discarded: 0 };
    await batch.start();
    for await (const statement of statementsIn(file)) {
      imported.statements += 1;
      const kept = batch.hasCommitted ? '; earlier statements were committed' : '';
      const position = `statement ${imported.statements} of ${total}, line ${statement.line}${kept}`;
      const isLast = imported.statements === total;
      if (isLast) await onRead?.();
      const result = await batch.run(describeStatement(statement), position);
      imported.rows += result.rows_affected;
      if (result.rows !== null) imported.discarded += 1;
      onProgress?.(imported.statements, total);
      if (isLast) break;
    }
    await batch.finish();
    return imported;
  });
}

/** @returns the number of statements */
async function checkScript(file: string, signal: AbortSignal): Promise<number> {
  let count = 0;
  for await (const statement of statementsIn(file)) {
    signal.throwIfAborted();
    rejectClusterTableChange(statement);
    rejectClusterDump(statement);
    count += 1;
  }
  if (count === 0) throw new InvalidValueError('The script has no statements');
  return count;
}

/** Importing another cluster's dump would add its members and join tokens to this cluster. */
function rejectClusterDump({ sql, line }: ScriptStatement): void {
  const table = /^CREATE TABLE (?:IF NOT EXISTS )?"?(\w+)"? /.exec(sql)?.[1];
  if (table === undefined || !TABLE_REGISTRY.isFrameworkTable(table)) return;
  throw new InvalidValueError(
    `Line ${line} creates the framework's table "${table}", as the dump of a whole cluster does. Keep only the statements for your own tables, or restore a backup`,
  );
}

function statementsIn(file: string): AsyncIterable<ScriptStatement> {
  return scriptStatements(decodeChunksWithoutLoss(createReadStream(file), 'The script'));
}
