/** `increment()` and `decrement()` write their amount into the SQL, which would be parsed and prepared for each amount. */
import type { NamedStatement } from '../ported/ported-statements.js';

const INCREMENT = /^(UPDATE "[^"]+" SET ("[^"]+") = \2 [+-] )(-?\d[\d.]*)(?=, "| WHERE )/;

/** Binds the amount as text, which keeps all its digits. SQLite reads it as a number in a sum. */
export function bindIncrement(statement: NamedStatement): NamedStatement {
  const { sql, parameters } = statement;
  const [match, before, , amount] = INCREMENT.exec(sql) ?? [];
  if (match === undefined) return statement;
  return {
    sql: `${before}:increment_amount${sql.slice(match.length)}`,
    parameters: { ...parameters, increment_amount: amount },
  };
}
