/**
 * Keeps a schema statement from leaving a definition in which SQLite would read a missing column as a string. That
 * definition is the statement's own, or a stored view or trigger that depends on the statement's table or view.
 */
import { type DqliteError, isDqliteError } from '../../errors/index.js';
import { definitionProbes } from '../../sql/definition-probes.js';
import { ambiguousNames, missingColumn, withStrictNames } from '../../sql/quoted-names.js';
import { splitStatements, type StatementText } from '../../sql/split-statements.js';
import { foldName } from '../../sql/sql-names.js';
import { isWord, spelledName } from '../../sql/sql-tokens.js';
import { statementHead } from '../../sql/statement-head.js';
import type { Statement } from '../../sql/statement.js';
import { type CheckedConnection, reloadSchema } from './checked-connection.js';

/** Reading it also makes SQLite load the schema, if the connection's copy is outdated. */
const OBJECTS = `SELECT name, type IN ('view', 'trigger') AND instr(sql, '"') FROM sqlite_master`;
const DEFINITIONS = `SELECT rowid, type, name, sql FROM sqlite_master WHERE type IN ('view', 'trigger')`;
const SAVEPOINT = 'microcluster_drop_column';

/** Before it renames a column, SQLite puts the strings of all definitions in single quotes. */
const REQUOTE_STRINGS = [
  'CREATE TABLE microcluster_requote (a)',
  'ALTER TABLE microcluster_requote RENAME a TO b',
  'DROP TABLE microcluster_requote',
];

interface Probe {
  readonly sql: string;
  readonly names: readonly string[];
}

/** A stored view or trigger in which SQLite reads a name in double quotes as a string. */
interface Dependent {
  readonly rowid: number;
  readonly subject: string;
  readonly text: StatementText;
  readonly unknownName: DqliteError;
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
  const changesColumns = /TABLE|VIEW/.test(action);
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
 * Runs a statement that can change which columns a table or a view has. Its dependents first get their strings in single
 * quotes, so a name that is unknown afterwards was a column. Such a dependent gets backticks, and fails when it is used.
 * The stored text has all the state, so the steps of a rebuild may run in separate transactions and on different members.
 */
async function protectDependents<T>(
  text: StatementText,
  connection: CheckedConnection,
  execute: () => Promise<T>,
): Promise<T> {
  if ((await withUnknownNames(text, connection)).length > 0)
    await runWritable(REQUOTE_STRINGS, connection);
  if (dropsColumn(text)) return dropColumn(text, connection, execute);
  const result = await execute();
  const updates = (await withUnknownNames(text, connection)).map(({ rowid, text: stored }) => {
    const sql = withStrictNames(stored).replaceAll("'", "''");
    return `UPDATE sqlite_master SET sql = '${sql}' WHERE rowid = ${rowid}`;
  });
  if (updates.length === 0) return result;
  await runWritable(updates, connection);
  await reloadSchema(connection);
  return result;
}

function dropsColumn({ tokens }: StatementText): boolean {
  const [drop, column] = [tokens.at(-3), tokens.at(-2)];
  return isWord(tokens[0], 'ALTER') && isWord(isWord(column, 'COLUMN') ? drop : column, 'DROP');
}

/** SQLite refuses to drop a column that a view or a trigger uses, unless they name it in double quotes. */
async function dropColumn<T>(
  text: StatementText,
  connection: CheckedConnection,
  execute: () => Promise<T>,
): Promise<T> {
  await connection.run(`SAVEPOINT ${SAVEPOINT}`);
  const result = await execute();
  const [dependent] = await withUnknownNames(text, connection);
  await connection.run(`${dependent ? 'ROLLBACK TO' : 'RELEASE'} ${SAVEPOINT}`);
  if (dependent === undefined) return result;
  const { subject, unknownName } = dependent;
  unknownName.message = `The ${subject} would fail with "${unknownName.serverMessage}". Drop or replace it first`;
  throw unknownName;
}

/** Checks the views and triggers that name the statement's table or view, directly or through other views. */
async function withUnknownNames(
  statement: StatementText,
  connection: CheckedConnection,
): Promise<Dependent[]> {
  const stored = (await connection.run(DEFINITIONS)).flatMap(([rowid, type, name, sql]) =>
    splitStatements(String(sql)).map((text) => ({ rowid, type, name, text, names: namesIn(text) })),
  );
  const changed = new Set([foldName(statementHead(statement).target?.name ?? '')]);
  // RENAME TO ends with the table's new name.
  if (isWord(statement.tokens.at(-3), 'RENAME')) changed.add(namesIn(statement).at(-1) ?? '');
  const dependents = new Set<(typeof stored)[number]>();
  for (const name of changed) {
    for (const object of stored.filter(({ names }) => names.includes(name))) {
      dependents.add(object);
      if (object.type === 'view') changed.add(foldName(String(object.name)));
    }
  }
  const found: Dependent[] = [];
  for (const { rowid, type, name, text } of dependents) {
    const { unknownName } = await compile(probesOf(text), connection);
    const subject = `${String(type)} ${String(name)}`;
    if (unknownName) found.push({ rowid: Number(rowid), subject, text, unknownName });
  }
  return found;
}

function namesIn({ sql, tokens }: StatementText): string[] {
  return tokens.map((token) => foldName(spelledName(token, sql, tokens[0]?.start)));
}

/** The setting also makes ALTER TABLE skip the definitions that are already broken. */
async function runWritable(
  statements: readonly string[],
  connection: CheckedConnection,
): Promise<void> {
  await connection.run('PRAGMA writable_schema = ON');
  try {
    for (const sql of statements) await connection.run(sql);
  } finally {
    await connection.run('PRAGMA writable_schema = OFF');
  }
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

/** @returns SQLite's error for the first unknown name in double quotes, and whether no other error has occurred */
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
        return { unknownName: error, isCompiled };
      isCompiled = false;
    }
  }
  return { isCompiled };
}
