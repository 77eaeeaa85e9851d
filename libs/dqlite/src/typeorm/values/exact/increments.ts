/** `increment()` and `decrement()` write their amount into the SQL, which would be parsed and prepared for each amount. */
import type { NamedStatement } from '../value-rules.js';

const INCREMENT =
  /^(UPDATE "(?:[^"]|"")+" SET ("(?:[^"]|"")+") = \2 [+-] )( ?-?\d[\d.]*(?:e[+-]?\d+)?)(?=, "| WHERE )/;

/** Marks a string with a space, which neither TypeORM nor SQLite notices. */
export function markAmount(amount: number | string): number | string {
  return typeof amount === 'string' ? ` ${amount}` : amount;
}

/** Binds the amount as a number, or as text if it was a string or has more digits. SQLite reads both as numbers. */
export function bindIncrement(statement: NamedStatement): NamedStatement {
  const { sql, parameters } = statement;
  const [match, before, , text = ''] = INCREMENT.exec(sql) ?? [];
  if (match === undefined) return statement;
  const isNumber = String(Number(text)) === text && Math.abs(Number(text)) < 2 ** 53;
  return {
    sql: `${before}:increment_amount${sql.slice(match.length)}`,
    parameters: { ...parameters, increment_amount: isNumber ? Number(text) : text.trim() },
  };
}
