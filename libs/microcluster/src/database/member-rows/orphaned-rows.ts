/**
 * Applies ON DELETE actions to the rows whose parent is absent. SQLite cannot do that here: foreign keys are off during
 * a copy, and an action that rejects the deletion would make the backup unusable.
 */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { quoteAlways, quoteName } from '../sql/sql-literals.js';
import { readColumns, type Column, type Reference } from './references.js';

export type Executor = Pick<SqlExecutor, 'query' | 'execute'>;

/** The rows of a table that have lost the parent of one foreign key. */
export interface Orphans {
  readonly table: string;
  readonly columns: readonly string[];
  readonly onDelete: string;
  /** Selects the rows. It calls the table `child`. */
  readonly condition: string;
}

interface Change {
  readonly parent: string;
  readonly table: string;
  readonly action: string;
  readonly count: number;
  /** The first rows. */
  readonly names: readonly string[];
}

const MAX_NAMED_ROWS = 10;
const MAX_VALUE_LENGTH = 60;

export class OrphanedRows {
  /** Keyed by the parent, the table and the action. */
  private readonly changes = new Map<string, Change>();
  /** For each table that has been changed, the rows that such changes orphan. */
  private readonly children = new Map<string, Orphans[]>();
  private readonly temporary: string[] = [];

  constructor(
    private readonly sql: Executor,
    private readonly references: readonly Reference[],
  ) {}

  /**
   * Updates or deletes the rows, and then the rows that this orphans in turn.
   *
   * @param parent how the report refers to the absent parent
   */
  async resolve(first: Orphans, parent: string): Promise<void> {
    const pending = [first];
    for (const orphans of pending) {
      const { table, condition } = orphans;
      const columns = await readColumns(this.sql, table);
      let before = await this.find(orphans, columns);
      if (before.count === 0) continue;
      const children = await this.childrenOf(table);
      for (const [action, statement] of actionsFor(orphans, columns)) {
        const { affected } = await this.sql.execute(`${statement} WHERE ${condition}`);
        const after = await this.find(orphans, columns);
        // A default can be an absent parent too. A deletion can orphan more rows of the same table.
        const count = action === 'delete' ? affected : before.count - after.count;
        if (count > 0) {
          const names = before.names.filter((name) => !after.names.includes(name));
          this.record({ parent, table, action, count, names });
          pending.push(...children);
        }
        before = after;
      }
    }
  }

  /**
   * Drops the temporary tables. After a failure, the caller's rollback does that.
   *
   * @returns one line for each parent, table and action
   */
  async finish(): Promise<string[]> {
    for (const table of this.temporary) await this.sql.execute(`DROP TABLE ${table}`);
    return [...this.changes.values()].map(({ parent, table, action, count, names }) => {
      const rows = count === 1 ? '1 row' : `${count} rows`;
      const list = count > names.length ? [...names, '...'] : names;
      return `${parent}: ${action} ${rows} of "${table}" (${list.join('; ')})`;
    });
  }

  private record(change: Change): void {
    const key = JSON.stringify([change.parent, change.table, change.action]);
    const { count = 0, names = [] } = this.changes.get(key) ?? {};
    this.changes.set(key, {
      ...change,
      count: count + change.count,
      names: [...names, ...change.names].slice(0, MAX_NAMED_ROWS),
    });
  }

  /** Names a row by its primary key, or else by its first columns. */
  private async find(
    { table, condition }: Orphans,
    columns: readonly Column[],
  ): Promise<{ count: number; names: string[] }> {
    const key = columns.filter(({ isKey }) => isKey);
    const shown = (key.length > 0 ? key : columns.slice(0, 3)).map(({ name }) => name);
    const values = shown.map(
      (name, at) => `substr(quote(${quoteAlways(name)}), 1, ${MAX_VALUE_LENGTH}) AS c${at}`,
    );
    const from = `FROM ${quoteName(table)} AS child WHERE ${condition}`;
    const rows = await this.sql.query(
      `SELECT (SELECT count(*) ${from}) AS count, ${values.join()} ${from} LIMIT ${MAX_NAMED_ROWS}`,
    );
    return {
      count: Number(rows[0]?.['count'] ?? 0),
      names: rows.map((row) => shown.map((it, at) => `${it}=${String(row[`c${at}`])}`).join(', ')),
    };
  }

  /** Call it before the table changes. It records the existing orphans, which a copy keeps. */
  private async childrenOf(parent: string): Promise<Orphans[]> {
    const known = this.children.get(parent);
    if (known !== undefined) return known;
    const children: Orphans[] = [];
    for (const reference of this.references.filter((it) => it.parent === parent)) {
      const { table, id, onDelete } = reference;
      const parts = this.references.filter((it) => it.table === table && it.id === id);
      if (parts[0] !== reference) continue;
      const columns = parts.map(({ column }) => column);
      // As in a foreign key, only the parent's affinity and collation apply.
      const values = columns.map((name) => `+child.${quoteAlways(name)}`);
      const matches = parts.map(
        (it, at) => `parent.${quoteAlways(it.parentColumn)} = ${values[at]}`,
      );
      const isOrphan = `${values.map((value) => `${value} IS NOT NULL`).join(' AND ')}
        AND NOT EXISTS (SELECT 1 FROM ${quoteName(parent)} AS parent WHERE ${matches.join(' AND ')})`;
      const existing = `temp.core_existing_orphans_${this.temporary.length}`;
      this.temporary.push(existing);
      await this.sql.execute(
        `CREATE TABLE ${existing} AS SELECT ${values.join()} FROM ${quoteName(table)} AS child WHERE ${isOrphan}`,
      );
      const condition = `${isOrphan} AND (${values.join()}) NOT IN ${existing}`;
      children.push({ table, columns, onDelete, condition });
    }
    this.children.set(parent, children);
    return children;
  }
}

/** Each statement handles the rows that the previous ones could not update without violating a constraint. */
function actionsFor(
  { table, columns, onDelete }: Orphans,
  all: readonly Column[],
): [action: string, statement: string][] {
  const target = `${quoteName(table)} AS child`;
  const actions: [string, string][] = [];
  const update = (changed: Column[], text: string, valueOf: (column: Column) => string): void => {
    if (changed.length === 0) return;
    const names = changed.map(({ name }) => `"${name}"`).join(', ');
    const assignments = changed.map((it) => `${quoteAlways(it.name)} = (${valueOf(it)})`).join();
    actions.push([`set ${names} to ${text} in`, `UPDATE OR IGNORE ${target} SET ${assignments}`]);
  };
  const writable = all.filter((it) => columns.includes(it.name) && !it.isGenerated && !it.isKey);
  const nullable = writable.filter(({ isRequired }) => !isRequired);
  if (onDelete === 'SET DEFAULT') update(writable, 'the default', (it) => it.defaultSql);
  if (onDelete !== 'CASCADE') update(nullable, 'NULL', () => 'NULL');
  return [...actions, ['delete', `DELETE FROM ${target}`]];
}
