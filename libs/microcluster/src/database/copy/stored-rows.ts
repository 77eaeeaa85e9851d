/**
 * Lets a copy insert rows as the original has stored them. An INSERT would evaluate the table's expressions again, and
 * another version of SQLite can get another result: `round(10.5 * 1.19, 2)` is 12.5 in 3.40, and 12.49 in 3.53.
 */
import { parseCreateTable } from '@microcluster/dqlite/internal';
import type { AnyConnection, CallOptions } from '../sql/any-connection.js';
import { foldName } from '../sql/sql-literals.js';

const TABLE = "type = 'table' AND name = ? COLLATE NOCASE";

/** Runs `work` while the connection evaluates no CHECK constraint. */
export function ignoringChecks<T>(
  connection: AnyConnection,
  options: CallOptions,
  work: () => Promise<T>,
): Promise<T> {
  return withPragma('ignore_check_constraints', connection, options, work);
}

/**
 * Creates an object from its stored definition. Only `writable_schema` accepts one that has a string in double quotes, and
 * keeps such strings in the views that were created before this view.
 */
export async function createAsStored(
  connection: AnyConnection,
  sql: string,
  options: CallOptions,
): Promise<void> {
  const create = (): Promise<unknown> => connection.run(sql, [], options);
  const isAffected = /"|^CREATE VIEW/.test(sql);
  await (isAffected ? withPragma('writable_schema', connection, options, create) : create());
}

async function withPragma<T>(
  name: string,
  connection: AnyConnection,
  options: CallOptions,
  work: () => Promise<T>,
): Promise<T> {
  const set = (value: string) => connection.run(`PRAGMA ${name} = ${value}`, [], options);
  await set('ON');
  const result = await work().catch(async (error: unknown) => {
    // Ignore this failure. The connection may be the cause of the original error, which must not be replaced.
    await set('OFF').catch(() => undefined);
    throw error;
  });
  await set('OFF');
  return result;
}

/**
 * Makes the stored generated columns among `columns` ordinary, so that an INSERT can set them. Both kinds have the same
 * format on disk, so only the text of the definition changes. Call it in the transaction that has created the table.
 *
 * @returns a function that puts the definition back, which the caller must call before it commits
 */
export async function unlockGeneratedColumns(
  connection: AnyConnection,
  table: string,
  columns: readonly string[],
  options: CallOptions,
): Promise<() => Promise<void>> {
  const run = (sql: string, ...values: string[]) => connection.run(sql, values, options);
  const { rows } = await run(`SELECT sql FROM sqlite_master WHERE ${TABLE}`, table);
  const original = String(rows[0]?.[0]);
  const unlocked = unlockedDefinition(original, columns.map(foldName));
  const define = async (sql: string): Promise<void> => {
    if (unlocked === original) return;
    await run('PRAGMA writable_schema = ON');
    await run(`UPDATE sqlite_master SET sql = ? WHERE ${TABLE}`, sql, table);
    await run('PRAGMA writable_schema = RESET');
  };
  await define(unlocked);
  return () => define(original);
}

/** Also removes NOT NULL from these columns and from virtual ones, whose expression may have become NULL. */
function unlockedDefinition(sql: string, given: readonly string[]): string {
  const { constraints } = parseCreateTable(sql);
  const removed = constraints.filter(({ kind, owner = '' }) =>
    constraints.some((it) => {
      if (it.kind !== 'expression' || it.owner !== owner) return false;
      if (!it.isStored) return kind === 'not null';
      return given.includes(foldName(owner)) && (kind === 'expression' || kind === 'not null');
    }),
  );
  return removed.reduceRight(
    (text, { nodes }) => `${text.slice(0, nodes[0]?.start)} ${text.slice(nodes.at(-1)?.end)}`,
    sql,
  );
}
