/** The responses that a client of the SQL endpoints can ask for in `Accept`, and print as they arrive (protocol.md, "SQL"). */
import { z } from 'zod';

/** The Content-Type of a dump, which is plain SQL. */
export const SQL_DUMP_TYPE = 'application/sql';
/** The Content-Type of results, with one {@link SqlStreamLine} of JSON on each line. */
export const SQL_RESULTS_TYPE = 'application/x-ndjson';

/** A stored value. Text in UTF-8 is a string. A number, a blob and other text are given as SQL, such as `X'00FF'`. */
const storedCellSchema = z.union([z.null(), z.string(), z.object({ sql: z.string() })]);
export type StoredCell = z.output<typeof storedCellSchema>;

/**
 * The first line has the number of statements. A statement that returns rows then has its columns and one line for each
 * row. Every statement ends with the number of affected rows.
 */
export const sqlStreamLineSchema = z.union([
  z.array(storedCellSchema),
  z.object({ statements: z.int() }),
  z.object({ columns: z.array(z.string()) }),
  z.object({ rows_affected: z.int() }),
]);
export type SqlStreamLine = z.output<typeof sqlStreamLineSchema>;
