/** `microctl sql`: runs statements on the cluster's database, or prints it as SQL. */
import { StringDecoder } from 'node:string_decoder';
import {
  rawFields,
  SQL_DUMP_TYPE,
  SQL_RESULTS_TYPE,
  sqlBatchSchema,
  sqlDumpSchema,
  sqlStreamLineSchema,
} from '@microcluster/nest/internal/protocol';
import { quoted } from '@microcluster/nest/operator-input';
import { parseResponse, withDaemon, type Connection } from '../connection.js';
import { unescaped } from '../output/escaping-terminal.js';
import { ResultPrinter } from '../output/sql-results.js';
import type { Settings } from '../settings.js';
import { readSqlInput } from './sql-input.js';

const dump = rawFields(sqlDumpSchema, ['text']);

const PATH = '/core/internal/sql';
/** These match a dump's unused join tokens and its member table. */
const DUMPED_TOKEN = /^INSERT INTO "?core_token_records"? /m;
const DUMPED_MEMBERS = /^CREATE TABLE (?:IF NOT EXISTS )?"?core_cluster_members"? /m;
/** A match of `DUMPED_TOKEN` is shorter, and can begin in the previous chunk of the dump. */
const TOKEN_MATCH_LENGTH = 64;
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
  if (DUMPED_MEMBERS.test(text)) throw new Error(WHOLE_CLUSTER);
  const statements = /^\s*\./.test(text) ? dotCommand(text) : text;
  await withDaemon(settings, (daemon) =>
    statements === '.dump' || statements === '.schema'
      ? printDump(daemon, settings, statements === '.schema')
      : printResults(daemon, settings, statements, transaction),
  );
}

/** Go members ignore `Accept`, and respond with an envelope. */
async function printDump(
  daemon: Connection,
  settings: Settings,
  schemaOnly: boolean,
): Promise<void> {
  const { terminal } = settings;
  let hasTokens = false;
  let tail = '';
  const print = (text: string): void => {
    unescaped(terminal).out(text);
    hasTokens ||= DUMPED_TOKEN.test(tail + text);
    tail = (tail + text).slice(-TOKEN_MATCH_LENGTH);
  };
  const response = await daemon.request('GET', PATH, {
    query: { schema: schemaOnly ? '1' : '0' },
    accept: {
      type: SQL_DUMP_TYPE,
      async read(body) {
        for await (const text of textOf(body, settings)) print(text);
      },
    },
  });
  if (response !== undefined) print(parseResponse(dump, 'the request for a dump', response).text);
  if (hasTokens) terminal.err(HAS_TOKENS);
}

async function printResults(
  daemon: Connection,
  settings: Settings,
  query: string,
  transaction: boolean,
): Promise<void> {
  const printer = new ResultPrinter(settings.terminal.out);
  const response = await daemon.request('POST', PATH, {
    body: { query },
    query: transaction ? { transaction: '1' } : {},
    accept: {
      type: SQL_RESULTS_TYPE,
      async read(body) {
        for await (const line of linesOf(textOf(body, settings))) {
          printer.print(parseResponse(sqlStreamLineSchema, 'the query', JSON.parse(line)));
        }
      },
    },
  });
  if (response !== undefined)
    printer.printBatch(parseResponse(sqlBatchSchema, 'the query', response));
}

/** Reads the response only as fast as the reader of the output accepts it. */
async function* textOf(
  body: AsyncIterable<Uint8Array>,
  { terminal, signal }: Settings,
): AsyncGenerator<string> {
  const decoder = new StringDecoder();
  for await (const chunk of body) {
    yield decoder.write(chunk);
    await terminal.drain?.(signal);
  }
}

async function* linesOf(parts: AsyncIterable<string>): AsyncGenerator<string> {
  let begun = '';
  for await (const part of parts) {
    const lines = part.split('\n');
    lines[0] = begun + lines[0];
    begun = lines.pop() ?? '';
    yield* lines;
  }
}

/** @throws Error for a dot command that only the SQLite shell supports */
function dotCommand(text: string): string {
  const command = text.trim();
  if (command === '.dump' || command === '.schema') return command;
  throw new Error(`Unsupported dot command ${quoted(command)}; use .dump or .schema`);
}
