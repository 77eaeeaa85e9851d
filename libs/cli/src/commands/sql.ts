/** `microctl sql`: runs statements on the cluster's database, or prints it as SQL. */
import {
  rawFields,
  sqlBatchSchema,
  sqlDumpSchema,
  type SqlResult,
} from '@microcluster/nest/internal/protocol';
import { quoted } from '@microcluster/nest/operator-input';
import { parseResponse, withDaemon } from '../connection.js';
import { unescaped } from '../output/escaping-terminal.js';
import { sqlTable } from '../output/table.js';
import type { Settings } from '../settings.js';
import { readSqlInput } from './sql-input.js';

const dump = rawFields(sqlDumpSchema, ['text']);

const PATH = '/core/internal/sql';
/** These match a dump's unused join tokens and its member table. */
const DUMPED_TOKEN = /^INSERT INTO "?core_token_records"? /m;
const DUMPED_MEMBERS = /^CREATE TABLE (?:IF NOT EXISTS )?"?core_cluster_members"? /m;
const HAS_TOKENS =
  'Warning: the dump contains join tokens, and anyone who reads it can use them until they expire; keep it private, or share a backup instead, which contains none\n';
const WHOLE_CLUSTER =
  'This is the dump of a whole cluster, and it would add the members and join tokens of that cluster to this one; keep only the statements for your own tables, or restore a file from "microctl backup"';

/**
 * Runs `query`. `.dump` and `.schema` print the database, and `-` reads the query from standard input. Input that is
 * too large for one request is streamed.
 *
 * @param options.transaction run all statements in one transaction
 */
export async function sql(
  settings: Settings,
  query: string,
  options: { readonly transaction?: boolean },
): Promise<void> {
  const transaction = options.transaction === true;
  const input = query === '-' ? await readSqlInput(settings) : query;
  if (typeof input === 'string') return runInOneRequest(settings, input, transaction);
  const { importScript, ImportUnsupportedError } = await import('./import.js');
  try {
    await importScript(settings, input, transaction);
  } catch (error) {
    if (!(error instanceof ImportUnsupportedError)) throw error;
    // The daemon applies its own size limit to the request.
    await runInOneRequest(settings, await input.text(), transaction);
  }
}

async function runInOneRequest(
  settings: Settings,
  text: string,
  transaction: boolean,
): Promise<void> {
  const { out, err } = settings.terminal;
  if (DUMPED_MEMBERS.test(text)) throw new Error(WHOLE_CLUSTER);
  const statements = /^\s*\./.test(text) ? dotCommand(text) : text;
  await withDaemon(settings, async (daemon) => {
    if (statements === '.dump' || statements === '.schema') {
      const schema = statements === '.schema' ? '1' : '0';
      const response = await daemon.request('GET', PATH, { query: { schema } });
      const dumped = parseResponse(dump, 'the request for a dump', response).text;
      unescaped(settings.terminal).out(dumped);
      if (DUMPED_TOKEN.test(dumped)) err(HAS_TOKENS);
      return;
    }
    const response = await daemon.request('POST', PATH, {
      body: { query: statements },
      query: transaction ? { transaction: '1' } : {},
    });
    const results = parseResponse(sqlBatchSchema, 'the query', response).Results ?? [];
    results.forEach((one, index) => {
      const text = describeResult(one);
      out(results.length > 1 ? `=> Query ${index}:\n\n${text}\n` : text);
    });
  });
}

/** @throws Error for a dot command that only the SQLite shell supports */
function dotCommand(text: string): string {
  const command = text.trim();
  if (command === '.dump' || command === '.schema') return command;
  throw new Error(`Unsupported dot command ${quoted(command)}; use .dump or .schema`);
}

function describeResult(one: SqlResult): string {
  if (one.type !== 'select') return `Rows affected: ${one.rows_affected}\n`;
  return sqlTable(
    one.columns ?? [],
    (one.rows ?? []).map((row) => row.map(cell)),
  );
}

function cell(value: unknown): string {
  if (value === null || value === undefined) return 'NULL';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
