/** Runs a SQL script of any size from a file. */
import { createReadStream } from 'node:fs';
import { rejectClusterTableChange } from '../../database/tables/cluster-tables.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import type { ConnectionSource } from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import type { ResultLimits } from '../../database/sql/result-limits.js';
import type { CellFormat } from '../../database/sql/result-reader.js';
import { scriptStatements, type ScriptStatement } from '../../database/sql/script-statements.js';
import { stepOf, type ScriptStep } from '../../database/sql/script-step.js';
import { runBatch } from '../../database/sql/sql-batch.js';
import { readStep } from '../../database/sql/step-result.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { decodeChunksWithoutLoss } from '../../protocol/operator-input/decode-text.js';
import type { ImportedSql, ImportRun } from './import-protocol.js';

export interface SqlImportRun extends ImportRun {
  /** Run all statements in one transaction. Default `false`. */
  readonly transaction?: boolean;
  readonly limits: ResultLimits;
}

/** Reads every row, because a later one can fail, but none of the values. */
const NO_VALUES: CellFormat<null> = {
  select: () => 'NULL',
  parse: () => null,
  parsePlain: () => null,
  maxRows: () => Number.MAX_SAFE_INTEGER,
};

/**
 * Validates the whole script, and then runs it with the same rules as `POST /core/control/sql`.
 *
 * @throws InvalidValueError if validation fails, before any statement has run; otherwise the errors of {@link runBatch}
 */
export async function importSql(
  engine: ConnectionSource,
  file: string,
  { signal, onProgress, onRead, transaction = false, limits }: SqlImportRun,
): Promise<ImportedSql> {
  const options = { signal, transaction, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  let imported = { statements: 0, rows: 0, discarded: 0 };
  let total = 0;
  await runBatch(engine, () => stepsIn(file), options, {
    onRead,
    start(count) {
      imported = { statements: 0, rows: 0, discarded: 0 };
      total = count;
    },
    async handle(step, context) {
      let hasRows = false;
      const row = (): void => void (hasRows = true);
      const reader = { format: NO_VALUES, limits, columns: () => undefined, row };
      if (context) imported.rows += await readStep(context, step, reader);
      imported.discarded += Number(hasRows);
      imported.statements += 1;
      onProgress?.(imported.statements, total);
    },
  });
  return imported;
}

async function* stepsIn(file: string): AsyncGenerator<ScriptStep> {
  let isEmpty = true;
  const text = decodeChunksWithoutLoss(createReadStream(file), 'The script');
  for await (const statement of scriptStatements(text)) {
    rejectClusterTableChange(statement);
    rejectClusterDump(statement);
    isEmpty = false;
    yield stepOf(statement);
  }
  if (isEmpty) throw new InvalidValueError('The script has no statements');
}

/** Importing another cluster's dump would add its members and join tokens to this cluster. */
function rejectClusterDump({ sql, line }: ScriptStatement): void {
  const table = /^CREATE TABLE (?:IF NOT EXISTS )?"?(\w+)"? /.exec(sql)?.[1];
  if (table === undefined || !TABLE_REGISTRY.isFrameworkTable(table)) return;
  throw new InvalidValueError(
    `Line ${line} creates the framework's table "${table}", as the dump of a whole cluster does. Keep only the statements for your own tables, or restore a backup`,
  );
}
