/**
 * Keeps a schema statement from leaving a definition in which SQLite would read a missing column as a string. That
 * definition is the statement's own, or a stored view or trigger that depends on the statement's table or view.
 */
import { type DqliteError, isDqliteError } from '../../errors/index.js';
import { definitionProbes } from '../../sql/definition-probes.js';
import { ambiguousNames, missingColumn, withStrictNames } from '../../sql/quoted-names.js';
import { splitStatements, type StatementText } from '../../sql/split-statements.js';
import { foldName, quoteAlways, quoteWithBackticks } from '../../sql/sql-names.js';
import { isWord, spelledName, type Token } from '../../sql/sql-tokens.js';
import { statementHead } from '../../sql/statement-head.js';
import type { Statement } from '../../sql/statement.js';
import { type CheckedConnection, reloadSchema } from './checked-connection.js';

/** Reading it also makes SQLite load the schema, if the connection's copy is outdated. */
const OBJECTS = `SELECT name, type IN ('view', 'trigger') AND instr(sql, '"') FROM sqlite_master`;
const DEFINITIONS = `SELECT rowid, type, name, sql FROM sqlite_master WHERE type IN ('view', 'trigger')`;
const SAVEPOINT = 'microcluster_drop_column';

/** Precedes a name whose double quotes are backticks until its definition compiles again. */
const MARK = '/*"*/';

interface Probe {
  readonly sql: string;
  readonly names: readonly string[];
}

/** A stored view or trigger. */
interface Dependent {
  readonly rowid: number;
  readonly subject: string;
  readonly sql: string;
  /** The names that are marked or in double quotes. Their indexes remain valid when SQLite renames a column. */
  readonly names: readonly { index: number; token: Token; isMarked: boolean }[];
}

/** @returns the statement with its checks, which need a transaction, or undefined if it needs none */
export function withNameChecks<T>(
  statement: Statement,
  connection: CheckedConnection,
  execute: (statement: Statement) => Promise<T>,
): (() => Promise<T>) | undefined {
  const [text] = splitStatements(statement.sql);
  if (text === undefined) return undefined;
  const { action = '', target } = statementHead(text);
  const probes = probesOf(text);
  // A temporary object would hide the stored one from the probes.
  const isTemporary = action.includes('TEMP') || foldName(target?.schema ?? '') === 'temp';
  const changesColumns = /TABLE|VIEW/.test(action) && !isTemporary;
  if (probes.length === 0 && !changesColumns) return undefined;
  return async () => {
    const objects = await connection.run(OBJECTS);
    const exists = objects.some(
      ([name]) => foldName(String(name)) === foldName(target?.name ?? ''),
    );
    if (exists && action.endsWith('IF NOT EXISTS')) return execute(statement);
    const { unknownName, isCompiled } = await compile(probes, connection);
    if (unknownName) throw unknownName;
    // A table or an index reports any other error itself. The tables of a view or a trigger may be created later.
    const needsBackticks = !isCompiled && /VIEW|TRIGGER/.test(action);
    const sent = needsBackticks ? { ...statement, sentSql: withStrictNames(text) } : statement;
    const isAtRisk = changesColumns && objects.some(([, hasQuotes]) => hasQuotes === 1);
    return isAtRisk ? protectDependents(text, connection, () => execute(sent)) : execute(sent);
  };
}

/**
 * Runs a statement that can change which columns a table or a view has. If it breaks a dependent, the names that were
 * columns are stored in backticks, so they cannot become strings. The statement that repairs the dependent restores them.
 * The stored text has all the state, so the steps of a rebuild may run in separate transactions and on different members.
 */
async function protectDependents<T>(
  text: StatementText,
  connection: CheckedConnection,
  execute: () => Promise<T>,
): Promise<T> {
  const { verb, target } = statementHead(text);
  const table = target?.name ?? '';
  const change = text.tokens[text.tokens.findIndex((token) => token === target?.token) + 1];
  const columnsBefore = new Map<number, Set<number>>();
  if (verb !== 'CREATE' && !isWord(change, 'ADD')) {
    for (const dependent of await dependentsOf([table], connection))
      columnsBefore.set(dependent.rowid, await columnsOf(dependent, table, connection));
  }
  // SQLite refuses to drop a column that a view or a trigger uses, unless they name it in double quotes.
  const dropsColumn = isWord(change, 'DROP');
  if (dropsColumn) await connection.run(`SAVEPOINT ${SAVEPOINT}`);
  const result = await execute();
  // RENAME TO ends with the table's new name.
  const newName = isWord(text.tokens.at(-3), 'RENAME') ? namesIn(text).slice(-1) : [];
  const updates: string[] = [];
  for (const dependent of await dependentsOf([table, ...newName], connection)) {
    const columns = columnsBefore.get(dependent.rowid) ?? indexesOf(dependent, (it) => it.isMarked);
    if (columns.size === 0) continue;
    const { unknownName, isCompiled } = await compileWith(dependent, columns, connection);
    if (dropsColumn && unknownName) {
      await connection.run(`ROLLBACK TO ${SAVEPOINT}`);
      unknownName.message = `The ${dependent.subject} would fail with "${unknownName.serverMessage}". Drop or replace it first`;
      throw unknownName;
    }
    const sql = respelled(dependent, (name, index) =>
      !isCompiled && columns.has(index) ? MARK + quoteWithBackticks(name) : quoteAlways(name),
    );
    if (sql !== dependent.sql)
      updates.push(
        `UPDATE sqlite_master SET sql = ${literal(sql)} WHERE rowid = ${dependent.rowid}`,
      );
  }
  if (updates.length > 0) await editSchema(updates, connection);
  if (dropsColumn) await connection.run(`RELEASE ${SAVEPOINT}`);
  return result;
}

/** The views and triggers that name one of the tables, directly or through other views. */
async function dependentsOf(tables: string[], connection: CheckedConnection): Promise<Dependent[]> {
  const unvisited = new Set(await connection.run(DEFINITIONS));
  const changed = new Set(tables.map(foldName));
  const dependents: Dependent[] = [];
  for (const table of changed) {
    // Tokenizing is slow, so first search for a word of the name, which is the same in all kinds of quotes.
    const word = new RegExp(`\\b${/\w+/.exec(table)?.[0] ?? ''}\\b`, 'i');
    for (const row of unvisited) {
      const [rowid, type = '', name = '', sql = ''] = row.map(String);
      const [text] = word.test(sql) ? splitStatements(sql) : [];
      if (text === undefined || !namesIn(text).includes(table)) continue;
      unvisited.delete(row);
      if (type === 'view') changed.add(foldName(name));
      const ambiguous = new Set(ambiguousNames(text));
      const names = text.tokens
        .map((token, index) => ({
          index,
          token,
          isMarked: sql.endsWith(`${MARK}\``, token.start + 1),
        }))
        .filter(({ token, isMarked }) => isMarked || ambiguous.has(token));
      dependents.push({ rowid: Number(rowid), subject: `${type} ${name}`, sql, names });
    }
  }
  return dependents;
}

/** The indexes of the names that SQLite does not read as strings. */
async function columnsOf(
  dependent: Dependent,
  table: string,
  connection: CheckedConnection,
): Promise<Set<number>> {
  const columns = indexesOf(dependent, () => true);
  let works = true;
  // SQLite reports only the first unknown name, and does not say where it is.
  for (let size = -1; size !== columns.size;) {
    size = columns.size;
    const { unknownName, isCompiled } = await compileWith(dependent, columns, connection);
    works = isCompiled;
    for (const { index, token, isMarked } of dependent.names)
      if (!isMarked && token.text === missingColumn(unknownName?.serverMessage))
        columns.delete(index);
  }
  for (const { index, token, isMarked } of dependent.names) {
    if (isMarked || (works && columns.has(index))) continue;
    // A name may be a string in only one place. If the dependent is already broken, only the table can tell.
    const inTable = {
      sql: `SELECT ${quoteAlways(token.text)} FROM ${quoteAlways(table)}`,
      names: [],
    };
    columns.add(index);
    const probed = works
      ? compileWith(dependent, columns, connection)
      : compile([inTable], connection);
    if (!(await probed).isCompiled) columns.delete(index);
  }
  return columns;
}

function indexesOf(
  { names }: Dependent,
  test: (name: { isMarked: boolean }) => boolean,
): Set<number> {
  return new Set(names.filter(test).map(({ index }) => index));
}

/** Compiles a dependent with these names as columns, and the others as strings. */
function compileWith(
  dependent: Dependent,
  columns: ReadonlySet<number>,
  connection: CheckedConnection,
): ReturnType<typeof compile> {
  const sql = respelled(dependent, (name, index) =>
    columns.has(index) ? quoteAlways(name) : ` ${literal(name)} `,
  );
  return compile(splitStatements(sql).flatMap(probesOf), connection);
}

function respelled(
  { sql, names }: Dependent,
  spell: (name: string, index: number) => string,
): string {
  return names.reduceRight(
    (text, { index, token, isMarked }) =>
      text.slice(0, token.start - (isMarked ? MARK.length : 0)) +
      spell(token.text, index) +
      text.slice(token.end),
    sql,
  );
}

function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

function namesIn({ sql, tokens }: StatementText): string[] {
  return tokens.map((token) => foldName(spelledName(token, sql, tokens[0]?.start)));
}

async function editSchema(
  updates: readonly string[],
  connection: CheckedConnection,
): Promise<void> {
  await connection.run('PRAGMA writable_schema = ON');
  try {
    for (const sql of updates) await connection.run(sql);
  } finally {
    await connection.run('PRAGMA writable_schema = OFF');
  }
  await reloadSchema(connection);
}

function probesOf(definition: StatementText): Probe[] {
  const { action = '', target } = statementHead(definition);
  return definitionProbes(definition.sql, action, target?.name ?? '')
    .map((sql) => ({
      sql,
      names: splitStatements(sql)
        .flatMap(ambiguousNames)
        .map(({ text }) => text),
    }))
    .filter(({ names }) => names.length > 0);
}

/** @returns SQLite's error for the first unknown name in double quotes, and whether no error has occurred */
async function compile(
  probes: readonly Probe[],
  connection: CheckedConnection,
): Promise<{ unknownName?: DqliteError; isCompiled: boolean }> {
  let isCompiled = true;
  for (const { sql, names } of probes) {
    try {
      await connection.run(`EXPLAIN QUERY PLAN ${sql}`);
    } catch (error) {
      if (!isDqliteError(error, 'SQL')) throw error;
      if (names.includes(missingColumn(error.serverMessage) ?? ''))
        return { unknownName: error, isCompiled: false };
      isCompiled = false;
    }
  }
  return { isCompiled };
}
