/** Enforces foreign keys on the connection of an operator's script, as its plan says. */
import { errorMessage } from '../../errors/causes.js';
import { badRequest } from '../../errors/microcluster-error.js';
import type { AnyConnection, CallOptions } from './any-connection.js';
import { countOrphans, describeNewOrphans, type Orphans } from './orphans.js';
import type { KeySetting } from './script-plan.js';
import type { ScriptStep } from './script-step.js';
import { quoteAlways } from './sql-literals.js';

/** How a transaction treats foreign keys. With `checked`, they are off, and its commit fails if it has left orphans. */
type KeyMode = 'on' | 'off' | 'checked';

const DROP_CASCADES = 'DROP TABLE would also delete or change the rows of';

export class ScriptKeys {
  private mode: KeyMode = 'on';
  /** The orphans that existed when a `checked` transaction began. */
  private orphans: Orphans | undefined;

  constructor(
    private readonly connection: Pick<AnyConnection, 'run'>,
    private readonly options: CallOptions,
  ) {}

  /** Call it outside a transaction. */
  async use(mode: KeyMode): Promise<void> {
    if ((mode === 'on') !== (this.mode === 'on')) {
      const value = mode === 'on' ? 'ON' : 'OFF';
      await this.connection.run(`PRAGMA foreign_keys = ${value}`, [], this.options);
    }
    this.mode = mode;
  }

  async afterBegin(): Promise<void> {
    const isChecked = this.mode === 'checked';
    this.orphans = isChecked ? await countOrphans(this.connection, this.options) : undefined;
  }

  /** @throws MicroclusterError 400 if a `checked` transaction has left orphans */
  async beforeCommit(): Promise<void> {
    if (this.orphans === undefined) return;
    const broken = await describeNewOrphans(this.connection, this.orphans, this.options);
    if (broken === undefined) return;
    throw badRequest(
      `FOREIGN KEY constraint failed, so the transaction was rolled back. ${broken}`,
    );
  }

  /** @throws MicroclusterError 400 if `step` would run `ON DELETE` actions that the script does not expect */
  async beforeStep({ action, target }: ScriptStep, setting: KeySetting): Promise<void> {
    if (this.mode !== 'on' || setting !== 'default' || !action.startsWith('DROP TABLE')) return;
    const child = await this.dependentTable(target);
    if (child === undefined) return;
    throw badRequest(
      `${DROP_CASCADES} "${child}" that refer to "${target}". Start the script with "PRAGMA foreign_keys = OFF;" to keep them, or with "PRAGMA foreign_keys = ON;" to apply their ON DELETE action`,
    );
  }

  /** Another table with rows that an `ON DELETE` action ties to `parent`. */
  private async dependentTable(parent: string): Promise<string | undefined> {
    const { rows } = await this.connection.run(
      `SELECT t.name, k."from"
       FROM sqlite_master t, pragma_foreign_key_list(t.name) k
       WHERE t.type = 'table' AND t.rootpage > 0 AND k."table" = ? COLLATE NOCASE AND k.seq = 0
         AND t.name <> k."table" COLLATE NOCASE AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`,
      [parent],
      this.options,
    );
    for (const [table, column] of rows) {
      const sql = `SELECT 1 FROM ${quoteAlways(String(table))} WHERE ${quoteAlways(String(column))} NOTNULL LIMIT 1`;
      if ((await this.connection.run(sql, [], this.options)).rows.length > 0) return String(table);
    }
    return undefined;
  }
}

/** Whether the statement might have succeeded with foreign keys off. SQLite qualifies the name of a missing parent. */
export function isCausedByKeys(error: unknown): boolean {
  const pattern = new RegExp(
    `FOREIGN KEY constraint failed|no such table: main\\.|${DROP_CASCADES}`,
  );
  return pattern.test(errorMessage(error));
}
