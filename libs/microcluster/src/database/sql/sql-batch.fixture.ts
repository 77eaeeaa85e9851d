/** Test support: runs a batch, and parses its response. */
import { parseJson } from '../../protocol/json.js';
import type { SqlBatch } from '../../protocol/schemas.js';
import type { SqlStreamLine } from '../../protocol/sql-stream.js';
import type { ConnectionSource } from './any-connection.js';
import { ResultLimits } from './result-limits.js';
import type { SqlBatchOptions } from './sql-batch.js';
import { writeSqlBatch, writeSqlStream } from './sql-results.js';

/** Those of a member with 512 MiB. */
export const limits = new ResultLimits(512 * 2 ** 20);

type Call = [engine: ConnectionSource, query: string, options: SqlBatchOptions];

async function responseOf(write: typeof writeSqlBatch, ...[engine, query, options]: Call) {
  let text = '';
  const output = {
    write: async (part: string) => void (text += part),
    clear: async () => void (text = ''),
  };
  await write(engine, query, { ...options, limits, output });
  return text;
}

export async function runSqlBatch(...call: Call): Promise<SqlBatch> {
  return parseJson(await responseOf(writeSqlBatch, ...call)) as SqlBatch;
}

export async function runSqlStream(...call: Call): Promise<SqlStreamLine[]> {
  const lines = (await responseOf(writeSqlStream, ...call)).trimEnd().split('\n');
  return lines.map((line) => JSON.parse(line));
}
