import { DqliteError } from '../../../errors/index.js';

/**
 * The result of an INSERT on MySQL. Reading a field that SQLite cannot provide throws, because an application would
 * take a wrong branch on undefined. Such a field is not enumerable, so that the result can be logged and serialized.
 */
export function resultSetHeader(fields: { insertId: unknown; affectedRows: unknown }): object {
  const header = { ...fields };
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) continue;
    Object.defineProperty(header, name, {
      enumerable: false,
      get(): never {
        throw new DqliteError('MISUSE', {
          what: `raw.${name} is unknown after this write`,
          reason:
            "SQLite does not report which rows are new; use the result's identifiers, or read the rows first in the same transaction",
        });
      },
    });
  }
  return header;
}
