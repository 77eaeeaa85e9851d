/**
 * Lets statements read what is stored.
 *
 * dqlite's protocol changes the values of columns declared BOOLEAN, DATE, DATETIME or TIMESTAMP: NULL becomes false, and
 * a value of another class ends the server (dqlite-protocol.md, "Values"). An expression has no declared type. So whatever reads
 * from a table with such a column is sent as a statement that selects `+column` for each column of its result.
 */
import { classify, type Statement } from '../../client/sql/statement.js';
import { splitAtCommas } from '../../client/sql/sql-lists.js';
import { isPunctuation, isWord, tokens, type Token } from '../../client/sql/sql-tokens.js';
import type { SqlValue } from '../../values.js';
import type { SqlResult } from '../engine.js';
import { columnAliases } from './column-names.js';

/** Runs a statement as it is, on the connection of the one that is to be sent; `asked` with that one's parameters. */
type Run = (sql: string, parameters: 'none' | 'asked') => Promise<SqlResult>;

/**
 * Tables with a column whose values are changed, and all views, which may show one: SQLite cannot describe a view of what
 * is gone, nor a virtual table without its module, and would answer nothing at all.
 */
const CHANGED_TABLES = `
  SELECT DISTINCT t.name FROM sqlite_master t, pragma_table_info(t.name) c
  WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL%'
    AND upper(c.type) IN ('BOOLEAN', 'DATE', 'DATETIME', 'TIMESTAMP')
  UNION ALL SELECT name FROM sqlite_master WHERE type = 'view'`;
/** No application has a table of this name, which the statement in it could mean. */
const RESULT = '"stored values"';
/** What is remembered: texts that come again are short, and there are not many of them. */
const KNOWN_TEXTS = 1000;
const KNOWN_LENGTH = 8192;

/** What is known of one state of the schema. */
interface Schema {
  /** Names in {@link CHANGED_TABLES}, in lower case; undefined until somebody reads. */
  tables?: readonly string[];
  /** What is sent for a text, by that text. */
  readonly sent: Map<string, string>;
}

export class StoredValues {
  /** Replaced as a whole, so that who still looks at the old one leaves nothing of it in the new one. */
  #schema: Schema = { sent: new Map() };

  /** Forgets the schema, which has changed. */
  forget(): void {
    this.#schema = { sent: new Map() };
  }

  /** What to send instead of `sql`, or `sql` itself where nothing would be changed. */
  async statementFor(sql: string, run: Run): Promise<string> {
    const statement = classify(sql);
    const yields = statement.kind === 'read' || statement.returning;
    if (!yields || /^explain\b/i.test(statement.sql)) return sql;
    const schema = this.#schema;
    const known = schema.sent.get(sql);
    if (known !== undefined) return known;
    // Each caller looks by itself, within its own limits and on its own connection.
    schema.tables ??= (await run(CHANGED_TABLES, 'none')).rows.map(([name]) =>
      String(name).toLowerCase(),
    );
    const text = statement.sql.toLowerCase();
    const isChanged = schema.tables.some((name) => text.includes(name));
    const sent = isChanged ? await unchanged(statement, run) : sql;
    // Another client may change the columns that `*` stands for.
    const isLasting = !isChanged || !statement.followsSchema;
    if (isLasting && sql.length <= KNOWN_LENGTH) {
      if (schema.sent.size >= KNOWN_TEXTS) schema.sent.clear();
      schema.sent.set(sql, sent);
    }
    return sent;
  }
}

/** Whether a result has values that the protocol has made of others: another client has changed the schema. */
export function hasChangedValues({ rows }: SqlResult): boolean {
  return rows.some((row) => row.some(isChangedValue));
}

function isChangedValue(value: SqlValue): boolean {
  return typeof value === 'boolean' || value instanceof Date;
}

async function unchanged(statement: Statement, run: Run): Promise<string> {
  if (statement.returning) return returningUnchanged(statement.sql, run);
  const columns =
    columnAliases(statement.sql) ??
    (await run(`SELECT * FROM (\n${statement.sql}\n) LIMIT 0`, 'asked')).columns;
  const names = columns.map((_, at) => `c${at}`);
  const selected = columns.map((column, at) => `+c${at} AS ${quoted(column)}`);
  return `WITH ${RESULT}(${names.join()}) AS (\n${statement.sql}\n) SELECT ${selected.join()} FROM ${RESULT}`;
}

/** What writes cannot stand within another statement: its RETURNING clause names the columns as expressions. */
async function returningUnchanged(sql: string, run: Run): Promise<string> {
  const all = [...tokens(sql)];
  const clause = all.findLastIndex((token) => isWord(token, 'RETURNING'));
  const table = writtenTable(sql, all);
  const { columns } =
    table === undefined ? { columns: [] } : await run(`SELECT * FROM ${table} LIMIT 0`, 'none');
  const items = splitAtCommas(all.slice(clause + 1)).flatMap((item) => {
    const [name, as] = item;
    if (isPunctuation(name, '*') && columns.length > 0) return columns.map(asExpression);
    const text = sql.slice(name?.start, item.at(-1)?.end);
    // Anything else is an expression already.
    if (name?.kind !== 'word' && name?.kind !== 'quoted') return text;
    if (isWord(as, 'AS')) return `+${text}`;
    const column = columns.find((it) => it.toLowerCase() === name.text.toLowerCase());
    return as === undefined && column !== undefined ? asExpression(column) : text;
  });
  return `${sql.slice(0, all[clause]?.end)} ${items.join(', ')}`;
}

function asExpression(column: string): string {
  return `+${quoted(column)} AS ${quoted(column)}`;
}

/** The table that a statement writes to, as it is written; undefined behind a WITH, which may name others first. */
function writtenTable(sql: string, all: readonly Token[]): string | undefined {
  if (isWord(all[0], 'WITH')) return undefined;
  const verb = all.findIndex((token) => ['INTO', 'UPDATE', 'FROM'].some((it) => isWord(token, it)));
  const at = verb + (isWord(all[verb + 1], 'OR') ? 3 : 1);
  const last = isPunctuation(all[at + 1], '.') ? at + 2 : at;
  return sql.slice(all[at]?.start, all[last]?.end);
}

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
