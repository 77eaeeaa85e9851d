/** Keeps AUTOINCREMENT counters from going back when a table's rows are replaced. */
import type { AnyConnection, CallOptions } from '../sql/any-connection.js';
import { foldName } from '../sql/sql-literals.js';
import { hasAutoincrement, type TableCounter } from './contents.js';
import { readCounters, schemaObjects } from './read-contents.js';
import { replaceCounters } from './write-contents.js';

/**
 * Raises each table's counter to the largest value that `floors` has for it, so that the table reuses no ID. It skips
 * the tables that do not exist or have no AUTOINCREMENT.
 */
export async function raiseCounters(
  connection: AnyConnection,
  floors: readonly TableCounter[],
  options: CallOptions,
): Promise<void> {
  const byName = (counters: readonly TableCounter[]) =>
    Map.groupBy(counters, ({ table }) => foldName(table));
  const [wanted, current] = [byName(floors), byName(await readCounters(connection, options))];
  for (const object of await schemaObjects(connection, options)) {
    const name = foldName(object.name);
    const own = wanted.get(name);
    if (own === undefined || !hasAutoincrement(object)) continue;
    const largest = [...own, ...(current.get(name) ?? [])].reduce((left, right) =>
      BigInt(left.value) > BigInt(right.value) ? left : right,
    );
    // SQLite finds a counter only by the table's exact name.
    await replaceCounters(connection, [], [{ ...largest, table: object.name }], options);
  }
}
