/** Reads whole values for an export, so that neither the wire protocol nor JavaScript's numbers change them. */
import { parsePreview } from '@microcluster/nest';
import type { ExportValue } from '@microcluster/nest/lists';

/** Text travels as bytes, because the wire protocol ends a string at a NUL character. */
export function exactSql(column: string): string {
  return `CASE typeof(${column}) WHEN 'integer' THEN 'i' || ${column} WHEN 'blob' THEN 'b' || hex(${column})
    WHEN 'text' THEN CAST(${column} AS BLOB) ELSE ${column} END`;
}

/** Converts the result of an {@link exactSql} expression. */
export function parseExact(result: unknown): ExportValue {
  if (Buffer.isBuffer(result)) return result.toString();
  if (typeof result === 'string') {
    const digits = result.slice(1);
    return result.startsWith('i') ? { json: digits } : Buffer.from(digits, 'hex');
  }
  // SQLite's own JSON has this spelling of infinity.
  const real = parsePreview(result)?.value.replace('Inf', '9e999');
  return real === undefined ? null : { json: real };
}
