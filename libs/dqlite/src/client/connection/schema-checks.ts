/**
 * The checks of schema changes that SQLite does not make. Each connection of both engines has one instance.
 *
 * - A new definition has no unknown name in double quotes. As in SQLite, `writable_schema` accepts it as written, which
 *   lets a restore or a dump create the objects that were stored with such strings.
 * - A transaction that has used `writable_schema` commits only a schema that SQLite can load and that fits the rows.
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import type { SqlValue } from '../../values.js';
import { definitionProbes } from '../sql/definition-probes.js';
import { ambiguousNames, missingColumn, withStrictNames } from '../sql/quoted-names.js';
import { splitStatements } from '../sql/split-statements.js';
import { quoteAlways } from '../sql/sql-names.js';
import { statementHead } from '../sql/statement-head.js';
import type { Statement } from '../sql/statement.js';

type Rows = readonly (readonly SqlValue[])[];

/** The connection during one call. No other statement runs on it until that call ends. */
export interface CheckedConnection {
  readonly inTransaction: boolean;
  run(sql: string): Promise<Rows>;
  /** Runs `work` in a new transaction. */
  transaction<T>(work: () => Promise<T>): Promise<T>;
  /** Rolls the caller's transaction back, and rejects further statements until the caller rolls it back too. */
  abort(): Promise<void>;
}

/** Makes SQLite load the schema, if the connection's copy is missing or outdated. */
const LOAD_SCHEMA = 'SELECT 1 FROM sqlite_master LIMIT 1';
/** Discards the connection's copy of the schema, and turns off the setting, under which SQLite ignores its errors. */
const RESET = 'PRAGMA writable_schema = RESET';
const OBJECTS = `SELECT rootpage, tbl_name, quote(type) || quote(name) || quote(tbl_name) || quote(sql)
  FROM sqlite_master ORDER BY rootpage`;

/** What a transaction has done under `writable_schema`. */
interface Edits {
  /** For the text of each row of `sqlite_master`: its table, and how often it was added rather than removed. */
  readonly rows: Map<SqlValue | undefined, { readonly table: string; count: number }>;
  hasMovedPages: boolean;
}

export class SchemaChecks {
  #mayBeWritable = false;
  #edits: Edits | undefined;

  /** Whether {@link beforeCommit} must precede the commit of the open transaction. */
  get hasEdits(): boolean {
    return this.#edits !== undefined;
  }

  /** Call it before a transaction begins. */
  forgetEdits(): void {
    this.#edits = undefined;
  }

  /** Call it for each statement. @returns whether the statement must go through {@link run} */
  appliesTo({ kind, target, editsSchema, sql }: Statement): boolean {
    if (kind === 'pragma' && /^writable_schema$/i.test(target?.name ?? ''))
      this.#mayBeWritable = true;
    return editsSchema || (kind === 'ddl' && (this.#mayBeWritable || sql.includes('"')));
  }

  /** @param execute runs the statement, or another spelling of it */
  async run<T>(
    statement: Statement,
    connection: CheckedConnection,
    execute: (statement: Statement) => Promise<T>,
  ): Promise<T> {
    if (!connection.inTransaction) this.forgetEdits();
    const work = await this.#checked(statement, connection, execute);
    if (work === undefined) return execute(statement);
    if (connection.inTransaction) return work();
    return connection.transaction(async () => {
      const result = await work();
      await this.#verifyEdits(connection);
      return result;
    });
  }

  /** @throws DqliteError `STATEMENT_REFUSED`, after it has aborted the transaction */
  async beforeCommit(connection: CheckedConnection): Promise<void> {
    try {
      await this.#verifyEdits(connection);
    } catch (error) {
      await connection.abort();
      throw error;
    }
  }

  /** @returns the statement with its checks, or undefined if it needs none */
  async #checked<T>(
    statement: Statement,
    connection: CheckedConnection,
    execute: (statement: Statement) => Promise<T>,
  ): Promise<(() => Promise<T>) | undefined> {
    if (!statement.editsSchema && !(this.#mayBeWritable && (await isWritable(connection))))
      return withProbes(statement, connection, execute);
    const edits = (this.#edits ??= { rows: new Map(), hasMovedPages: false });
    if (!statement.editsSchema) return () => execute(statement);
    return async () => {
      const before = await connection.run(OBJECTS);
      try {
        return await execute(statement);
      } finally {
        // Also after an error, because OR FAIL keeps the earlier rows. Without a comparison, nothing may commit.
        recordEdit(edits, before, await connection.run(OBJECTS).catch(() => []));
      }
    };
  }

  async #verifyEdits(connection: CheckedConnection): Promise<void> {
    const edits = this.#edits;
    if (edits === undefined) return;
    const wasWritable = await isWritable(connection);
    await connection.run(RESET);
    let problem: string | undefined;
    try {
      problem = await findProblem(edits, connection);
    } catch (error) {
      if (!isDqliteError(error, 'SQL')) throw error;
      problem = error.serverMessage ?? error.message;
    } finally {
      // Discard the edited schema again, because SQLite would keep it after a rollback.
      await connection.run(RESET);
    }
    if (wasWritable) await connection.run('PRAGMA writable_schema = ON');
    if (problem !== undefined) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'The commit',
        reason: `the schema would be invalid (${problem}), so the transaction was rolled back. Correct the edit, and make related edits in one transaction`,
      });
    }
    if (edits.rows.size === 0) return;
    // Other connections load the schema again only if its version has changed.
    const [[version] = []] = await connection.run('PRAGMA schema_version');
    await connection.run(`PRAGMA schema_version = ${Number(version) + 1}`);
  }
}

async function isWritable(connection: CheckedConnection): Promise<boolean> {
  const [[setting] = []] = await connection.run('PRAGMA writable_schema');
  return setting === 1;
}

/** @returns undefined if the definition has no name that could be read as a string */
function withProbes<T>(
  statement: Statement,
  connection: CheckedConnection,
  execute: (statement: Statement) => Promise<T>,
): (() => Promise<T>) | undefined {
  const [text] = splitStatements(statement.sql);
  if (text === undefined) return undefined;
  const { action = '', target } = statementHead(text);
  const { statements, isResolvedLater } = definitionProbes(text.sql, action, target?.name ?? '');
  const probes = statements
    .map((sql) => ({ sql, names: splitStatements(sql).flatMap(ambiguousNames) }))
    .filter(({ names }) => names.length > 0);
  if (probes.length === 0) return undefined;
  return async () => {
    await connection.run(LOAD_SCHEMA);
    let isChecked = true;
    for (const { sql, names } of probes) {
      await connection.run(`EXPLAIN QUERY PLAN ${sql}`).catch((error: unknown) => {
        if (!isDqliteError(error, 'SQL')) throw error;
        if (names.some((it) => it.text === missingColumn(error.serverMessage))) throw error;
        isChecked = false;
      });
    }
    // A table or an index reports the other error itself. In backticks, an unknown name fails when the object is used.
    const needsBackticks = !isChecked && isResolvedLater;
    return execute(needsBackticks ? { ...statement, sentSql: withStrictNames(text) } : statement);
  };
}

function recordEdit(edits: Edits, before: Rows, after: Rows): void {
  const pagesOf = (rows: Rows): string => rows.flatMap(([page]) => page || []).join();
  edits.hasMovedPages ||= pagesOf(before) !== pagesOf(after);
  const add = ([, table, text]: Rows[number], count: number): void => {
    const row = edits.rows.get(text) ?? { table: String(table), count: 0 };
    row.count += count;
    if (row.count === 0) edits.rows.delete(text);
    else edits.rows.set(text, row);
  };
  for (const row of before) add(row, -1);
  for (const row of after) add(row, 1);
}

/** @throws DqliteError `SQL` if SQLite cannot read the schema or an edited table */
async function findProblem(
  { rows, hasMovedPages }: Edits,
  connection: CheckedConnection,
): Promise<string | undefined> {
  if (hasMovedPages) return 'only CREATE and DROP can add or remove a table or an index';
  const edited = new Set([...rows.values()].map(({ table }) => table));
  const tables = await connection.run(
    "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0",
  );
  for (const table of tables.map(([name]) => String(name)).filter((it) => edited.has(it))) {
    const [[result] = []] = await connection.run(`PRAGMA integrity_check(${quoteAlways(table)})`);
    if (result !== 'ok') return String(result);
  }
  return undefined;
}
