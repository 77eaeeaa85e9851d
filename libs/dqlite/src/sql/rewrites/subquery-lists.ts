/**
 * Removes the second pair of parentheses in `IN ((SELECT ...))`, which `IN (${subQuery.getQuery()})` produces.
 *
 * PostgreSQL, MySQL and current versions of SQLite search all rows of that subquery. SQLite 3.40 uses only the first.
 */
import { contentsOf, flatten, is, parseSql, unwrap } from '../sql-tree.js';
import type { BoundStatement } from './bound-statement.js';

/** A cheap filter, so that most statements are not parsed. */
const MAY_APPLY = /\bIN\s*\(\s*\([\s(]*(?:SELECT|WITH|\/\*)/i;

/** A schema statement is unchanged, because SQLite stores its text. */
export function unwrapSubqueryLists(statement: BoundStatement): BoundStatement {
  const { sql } = statement;
  if (!MAY_APPLY.test(sql) || statement.parsed.kind === 'ddl') return statement;
  const characters = sql.split('');
  flatten(parseSql(sql)).forEach((list, at, all) => {
    if (!is(all[at - 1], 'IN') || !is(unwrap([list])[0], 'SELECT', 'WITH')) return;
    for (let [inner] = contentsOf(list); inner?.kind === 'group'; [inner] = inner.nodes) {
      characters[inner.start] = ' ';
      characters[inner.end - 1] = ' ';
    }
  });
  return statement.with(characters.join(''));
}
