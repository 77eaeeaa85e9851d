/** `verifyValues()`, which keeps a change of a column's type from changing its values. */
import { z } from 'zod';
import { quoteAlways, quoteText } from '../../sql/sql-literals.js';
import { conversionRule } from './format-rules.js';

/** The argument of {@link verifyValues}. */
export interface FormatChange {
  readonly table: string;
  readonly column: string;
  /** The format that the values have, such as `text`, `integer`, `boolean`, `simple-json` or `text[]`. */
  readonly from: string;
  /** The format in which the application will read them. */
  readonly to: string;
}

const MAX_KEY_LENGTH = 80;
const keyRows = z.array(z.object({ name: z.string() }));
const resultRows = z.tuple([z.object({ count: z.coerce.number(), row: z.string().nullable() })]);

/**
 * Fails a migration if a value of a column would change its meaning or become unreadable in another format. The error
 * names a row, but not its value, which may be secret. The generator calls it before each change of a type or format.
 *
 * @param db the migration's argument
 */
export async function verifyValues(
  db: { query(sql: string): Promise<unknown> },
  {
    table,
    column,
    from,
    to,
  }: {
    readonly table: string;
    readonly column: string;
    readonly from: string;
    readonly to: string;
  },
): Promise<void> {
  const keys = keyRows.parse(
    await db.query(
      `SELECT name FROM pragma_table_info(${quoteText(table)}) WHERE pk > 0 ORDER BY pk`,
    ),
  );
  const key = (keys.length > 0 ? keys : [{ name: '_rowid_' }])
    .map(
      ({ name }) =>
        `${quoteText(`${name} = `)} || substr(quote(${quoteAlways(name)}), 1, ${MAX_KEY_LENGTH})`,
    )
    .join(" || ', ' || ");
  const { holds, expected } = conversionRule(from, to);
  const [{ count, row }] = resultRows.parse(
    await db.query(
      `SELECT count(*) AS count, min(r.key) AS row
       FROM (SELECT +${quoteAlways(column)} COLLATE BINARY AS value, ${key} AS key FROM ${quoteAlways(table)}) AS r
       WHERE r.value NOT NULL AND (${holds('r.value')}) IS NOT TRUE`,
    ),
  );
  if (count === 0) return;
  const others = count === 1 ? '' : ` and in ${count - 1} more`;
  throw new Error(
    `the column ${quoteAlways(table)}.${quoteAlways(column)} changes from ${from} to ${to}, but its value would ` +
      `change its meaning or become unreadable in the row with ${row}${others}. Each value must be ${expected}. ` +
      'Convert the others in the migration',
  );
}
