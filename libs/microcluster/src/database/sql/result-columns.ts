/** Finds the column names of a query without reading its rows. */
import { isDqliteError } from '@microcluster/dqlite';
import {
  flatten,
  following,
  is,
  nameOf,
  parseSql,
  split,
  textOf,
  type Nodes,
} from '@microcluster/dqlite/internal';
import type { StepContext } from './sql-batch.js';

/** @param query a SELECT or VALUES */
export async function resultColumns(context: StepContext, query: string): Promise<string[]> {
  const { connection, options } = context;
  const nodes = parseSql(query);
  // VALUES cannot have a LIMIT. A subquery is the second choice, because it renames some columns.
  const canLimit = !is(
    nodes.findLast((node) => is(node, 'SELECT', 'VALUES')),
    'VALUES',
  );
  const limit = nodes.findIndex((node) => is(node, 'LIMIT'));
  const unlimited = limit === -1 ? query : textOf(nodes.slice(0, limit));
  const empty = `${canLimit ? unlimited : `SELECT * FROM (${query})`} LIMIT 0`;
  const { columns } = await connection.run(empty, [], options).catch(async (error: unknown) => {
    // Prefer the error of the query alone, because it refers to the operator's text.
    if (isDqliteError(error, 'SQL'))
      await connection.run(`EXPLAIN QUERY PLAN ${query}`, [], options);
    throw error;
  });
  if (columns.length > 0) return [...columns];
  return writtenNames(await subqueryColumns(context, empty), nodes);
}

/** The embedded engine takes the names from the keys of a row. JavaScript sorts the numbers among them, and drops `__proto__`. */
async function subqueryColumns(
  { connection, options }: StepContext,
  empty: string,
): Promise<string[]> {
  const numbered = async (width: number): Promise<string[]> => {
    const positions = Array.from({ length: width }, (_, at) => at);
    const sql = `SELECT * FROM (${empty}) UNION ALL SELECT ${positions.join()}`;
    const {
      columns,
      rows: [row = []],
    } = await connection.run(sql, [], options);
    return positions.map((at) => columns[row.indexOf(at)] ?? '__proto__');
  };
  const joined = `SELECT result.* FROM (SELECT 1) LEFT JOIN (${empty}) AS result`;
  const { length } = (await connection.run(joined, [], options)).columns;
  return numbered(length).catch((error: unknown) => {
    if (!isDqliteError(error, 'SQL')) throw error;
    return numbered(length + 1);
  });
}

/** A subquery renames `true` to `column1`, the next four `id` to `id:1` to `id:4`, and gives later ones a random number. */
function writtenNames(keys: readonly string[], query: Nodes): string[] {
  const written = new Set(flatten(query).map(nameOf));
  const [list = []] = split(following(query, 'SELECT'), /^(?:FROM|WHERE|UNION|ORDER|LIMIT)$/);
  const booleans = split(list)
    .filter((item) => item.length === 1 || is(item.at(-2), 'AS'))
    .map((item) => nameOf(item.at(-1)))
    .filter((name) => /^(?:true|false)$/i.test(name));
  return keys.map((key, at) => {
    if (written.has(key)) return key;
    if (key === `column${at + 1}`) return booleans.shift() ?? key;
    const name = key.replace(/:(?:[1-4]|\d{5,})$/, '');
    return keys.includes(name) ? name : key;
  });
}
