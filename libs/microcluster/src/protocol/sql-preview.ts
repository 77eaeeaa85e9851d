/** SQL results for display: values keep their storage class, and every size is bounded (protocol.md, "SQL"). */
import { z } from 'zod';

/** A stored value. Numbers are strings, because JSON has neither 64-bit integers nor infinities. */
export const valuePreviewSchema = z
  .union([
    z.object({ type: z.enum(['integer', 'real']), value: z.string() }),
    z.object({
      type: z.enum(['text', 'blob']),
      /** The start of the value. For a blob, it is in hexadecimal. */
      value: z.string(),
      /** The size of the whole value. */
      bytes: z.int(),
      truncated: z.boolean(),
    }),
  ])
  .nullable();
export type ValuePreview = z.output<typeof valuePreviewSchema>;

/** The result of one statement. */
export const statementPreviewSchema = z.object({
  /** The start of the statement. */
  sql: z.string(),
  /** `null` for a statement that returns no rows. */
  columns: z.array(z.string()).nullable(),
  rows: z.array(z.array(valuePreviewSchema)),
  /** Whether the statement returns more rows. */
  truncated: z.boolean(),
  rows_affected: z.int(),
  duration_ms: z.number(),
});
export type StatementPreview = z.output<typeof statementPreviewSchema>;

/** Response of `POST /core/control/sql?preview=1`. */
export const sqlPreviewSchema = z.object({ results: z.array(statementPreviewSchema) });
export type SqlPreview = z.output<typeof sqlPreviewSchema>;
