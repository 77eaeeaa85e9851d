/** Keeps a schema statement from leaving a definition in which SQLite would read a missing column as a string. */
import { type DqliteError, isDqliteError } from '../../errors/index.js';
import { definitionProbes } from '../../sql/definition-probes.js';
import { ambiguousNames, missingColumn, withStrictNames } from '../../sql/quoted-names.js';
import { splitStatements, type StatementText } from '../../sql/split-statements.js';
import { foldName } from '../../sql/sql-names.js';
import { isWord, spelledName } from '../../sql/sql-tokens.js';
import { statementHead } from '../../sql/statement-head.js';
import type { Statement } from '../../sql/statement.js';
import type { CheckedConnection } from './checked-connection.js';

/** Reading it also makes SQLite load the schema, if the connection's copy is outdated. */
const OBJECTS = 'SELECT type, name FROM sqlite_master';
const DEPENDENTS = `SELECT type, name, sql FROM sqlite_master WHERE type IN ('view', 'trigger') AND instr(sql, '"')`;
const SAVEPOINT = 'microcluster_drop_column';

interface Probe {
  readonly sql: string;
  readonly names: readonly string[];
}

/** @returns the statement with its checks, which need a transaction, or undefined if it needs none */
export function withNameChecks<T>(
  statement: Statement,
  connection: CheckedConnection,
  execute: (statement: Statement) => Promise<T>,
): (() => Promise<T>) | undefined {
  const [text] = splitStatements(statement.sql);
  if (text === undefined) return undefined;
  const dropped = droppedColumn(statement, text);
  if (dropped !== undefined) return () => dropColumn(dropped, connection, () => execute(statement));
  const probes = probesOf(text);
  if (probes.length === 0) return undefined;
  const { action = '', target } = statementHead(text);
  return async () => {
    const objects = await connection.run(OBJECTS);
    const exists = objects.some(
      ([, name]) => foldName(String(name)) === foldName(target?.name ?? ''),
    );
    if (exists && action.endsWith('IF NOT EXISTS')) return execute(statement);
    const { unknownName, isCompiled } = await compile(probes, connection);
    if (unknownName) throw unknownName;
    // A table or an index reports any other error itself. The tables of a view or a trigger may be created later.
    const needsBackticks = !isCompiled && /VIEW|TRIGGER/.test(action);
    return execute(needsBackticks ? { ...statement, sentSql: withStrictNames(text) } : statement);
  };
}

function droppedColumn({ verb }: Statement, { sql, tokens }: StatementText): string | undefined {
  const [drop, column, name] = [tokens.at(-3), tokens.at(-2), tokens.at(-1)];
  const isDrop = isWord(column, 'DROP') || (isWord(drop, 'DROP') && isWord(column, 'COLUMN'));
  return verb === 'ALTER' && isDrop && name ? foldName(spelledName(name, sql)) : undefined;
}

/** SQLite refuses to drop a column that a view or a trigger uses, unless they name it in double quotes. */
async function dropColumn<T>(
  column: string,
  connection: CheckedConnection,
  execute: () => Promise<T>,
): Promise<T> {
  await connection.run(`SAVEPOINT ${SAVEPOINT}`);
  // This also puts the strings of all stored definitions in single quotes, so every remaining name is a column.
  const result = await execute();
  for (const [type, name, sql] of await connection.run(DEPENDENTS)) {
    const probes = splitStatements(String(sql))
      .flatMap(probesOf)
      .filter(({ names }) => names.some((it) => foldName(it) === column));
    const { unknownName } = await compile(probes, connection);
    if (unknownName === undefined) continue;
    await connection.run(`ROLLBACK TO ${SAVEPOINT}`);
    unknownName.message = `The ${String(type)} ${String(name)} would fail with "no such column: ${column}". Drop or replace it first`;
    throw unknownName;
  }
  await connection.run(`RELEASE ${SAVEPOINT}`);
  return result;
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
