/** Finds the column names of a query without reading its rows. */
import { is, parseSql, textOf } from '@microcluster/dqlite/internal';
import type { StepContext } from './sql-batch.js';

/** @param query a SELECT or VALUES that compiles */
export async function resultColumns(
  { connection, options }: StepContext,
  query: string,
): Promise<string[]> {
  const nodes = parseSql(query);
  // VALUES cannot have a LIMIT. A subquery is the second choice, because it renames some columns.
  const canLimit = !is(
    nodes.findLast((node) => is(node, 'SELECT', 'VALUES')),
    'VALUES',
  );
  const limit = nodes.findIndex((node) => is(node, 'LIMIT'));
  const unlimited = limit === -1 ? query : textOf(nodes.slice(0, limit));
  const empty = `${canLimit ? unlimited : `SELECT * FROM (${query})`} LIMIT 0`;
  const { columns } = await connection.run(empty, [], options);
  if (columns.length > 0) return [...columns];

  // The embedded engine takes the names from the keys of a row, and JavaScript sorts the keys that are numbers.
  const joined = `SELECT result.* FROM (SELECT 1) LEFT JOIN (${empty}) AS result`;
  const positions = (await connection.run(joined, [], options)).columns.map((_, at) => at);
  const numbered = `SELECT * FROM (${empty}) UNION ALL SELECT ${positions.join(', ')}`;
  const { columns: keys, rows } = await connection.run(numbered, [], options);
  return positions.map((at) => {
    const key = keys[rows[0]?.indexOf(at) ?? at] ?? '';
    // A subquery renames the second `id` to `id:1`.
    const name = key.replace(/:\d+$/, '');
    return keys.includes(name) ? name : key;
  });
}
