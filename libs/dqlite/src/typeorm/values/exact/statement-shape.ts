/**
 * A bulk statement has a new text for each length, and planning it would add half to its CPU time. `ExactWalker` treats
 * all of TypeORM's parameters alike, and each row or alternative by itself. So if it leaves one of each kind unchanged,
 * it leaves the whole statement unchanged.
 */
import { parseSql } from '../../../sql/sql-tree.js';

const PARAMETER = ':orm_param_0';

/** The statement without the numbers of TypeORM's parameters, and without repeated items, rows and alternatives. */
export function shapeOf(sql: string): string {
  const numbered = sql
    .replaceAll(/:orm_param_\d+/g, PARAMETER)
    .replaceAll(/ IN \((?::orm_param_0|[\d, ])+\)/g, ` IN (${PARAMETER})`)
    .replace(/ LIMIT \d+ OFFSET \d+$/, '');
  return ['), (', ') OR ('].reduce(withoutRepeats, numbered);
}

function withoutRepeats(sql: string, separator: string): string {
  const parts = sql.split(separator);
  const inner = [...new Set(parts.slice(1, -1))];
  // The separator can also occur within an expression of the application.
  const isWhole = (part: string): boolean =>
    part.includes(PARAMETER) && parseSql(`(${part}) 0`).length === 2;
  if (inner.length >= parts.length - 2 || !inner.every(isWhole)) return sql;
  return [parts[0], ...inner, parts.at(-1)].join(separator);
}
