/**
 * The checks of schema changes that SQLite does not make. Each connection of both engines has one instance.
 *
 * - No name in double quotes becomes a string (`name-checks.ts`). As in SQLite, `writable_schema` accepts a definition as
 *   written, which lets a restore or a dump create the objects that were stored with such strings.
 * - A transaction that has used `writable_schema` commits only a schema that SQLite can load and that fits the rows.
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { keepsLayout } from '../../sql/edited-definitions.js';
import { quoteAlways } from '../../sql/sql-names.js';
import type { Statement } from '../../sql/statement.js';
import { type CheckedConnection, reloadSchema, type Rows } from './checked-connection.js';
import { withNameChecks } from './name-checks.js';

/** Discards the connection's copy of the schema, and turns off the setting, under which SQLite ignores its errors. */
const RESET = 'PRAGMA writable_schema = RESET';
const OBJECTS = 'SELECT rootpage, type, name, tbl_name, sql FROM sqlite_master ORDER BY rootpage';

/** What a transaction has done under `writable_schema`. */
interface Edits {
  /** For each row of `sqlite_master` as JSON: its table, and how often it was added rather than removed. */
  readonly rows: Map<string, { readonly table: string; count: number }>;
  /** Set if an edit has separated the rows from their definition. */
  problem?: string;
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
  appliesTo({ kind, target, editsSchema }: Statement): boolean {
    if (kind === 'pragma' && /^writable_schema$/i.test(target?.name ?? ''))
      this.#mayBeWritable = true;
    return editsSchema || kind === 'ddl';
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
      return withNameChecks(statement, connection, execute);
    const edits = (this.#edits ??= { rows: new Map() });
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
    if (edits.rows.size > 0) await reloadSchema(connection);
  }
}

async function isWritable(connection: CheckedConnection): Promise<boolean> {
  const [[setting] = []] = await connection.run('PRAGMA writable_schema');
  return setting === 1;
}

function recordEdit(edits: Edits, before: Rows, after: Rows): void {
  const pagesOf = (rows: Rows): string => rows.flatMap(([page]) => page || []).join();
  if (pagesOf(before) !== pagesOf(after))
    edits.problem ??= 'only CREATE and DROP can add or remove a table or an index';
  for (const [page, type, name, , sql] of before) {
    const edited = page && type === 'table' ? after.find(([it]) => it === page)?.[4] : sql;
    if (edited !== sql && !keepsLayout(String(sql), String(edited)))
      edits.problem ??= `the columns or the primary key of ${String(name)} no longer match its rows`;
  }
  const add = (values: Rows[number], count: number): void => {
    const text = JSON.stringify(values.map(String));
    const row = edits.rows.get(text) ?? { table: String(values[3]), count: 0 };
    row.count += count;
    if (row.count === 0) edits.rows.delete(text);
    else edits.rows.set(text, row);
  };
  for (const row of before) add(row, -1);
  for (const row of after) add(row, 1);
}

/** @throws DqliteError `SQL` if SQLite cannot read the schema or an edited table */
async function findProblem(
  { rows, problem }: Edits,
  connection: CheckedConnection,
): Promise<string | undefined> {
  const tables = await connection.run(
    "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0",
  );
  if (problem !== undefined) return problem;
  const edited = new Set([...rows.values()].map(({ table }) => table));
  for (const table of tables.map(([name]) => String(name)).filter((it) => edited.has(it))) {
    const [[result] = []] = await connection.run(`PRAGMA integrity_check(${quoteAlways(table)})`);
    if (result !== 'ok') return String(result);
  }
  return undefined;
}
