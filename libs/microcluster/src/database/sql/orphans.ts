/** Finds the rows that a transaction without foreign keys has left without their parent rows. */
import type { AnyConnection, CallOptions } from './any-connection.js';

/** The number of rows without a parent row, keyed by a description of the foreign key. */
export type Orphans = ReadonlyMap<string, number>;

export async function countOrphans(
  connection: Pick<AnyConnection, 'run'>,
  limits: CallOptions,
): Promise<Orphans> {
  const { rows } = await connection.run(
    'SELECT "table", parent, count(*) FROM pragma_foreign_key_check GROUP BY 1, 2',
    [],
    limits,
  );
  return new Map(
    rows.map(([table, parent, count]) => [
      `"${String(table)}" to "${String(parent)}"`,
      Number(count),
    ]),
  );
}

/** @returns complete sentences, or `undefined` if no foreign key has more orphans than `before` */
export async function describeNewOrphans(
  connection: Pick<AnyConnection, 'run'>,
  before: Orphans,
  limits: CallOptions,
): Promise<string | undefined> {
  const broken = [...(await countOrphans(connection, limits))]
    .filter(([key, count]) => count > (before.get(key) ?? 0))
    .map(([key, count]) => `${count} from ${key}`);
  if (broken.length === 0) return undefined;
  return `Foreign keys would refer to rows that do not exist: ${broken.join(', ')}. Add the missing rows or delete the referring ones.`;
}
