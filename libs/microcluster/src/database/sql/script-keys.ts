/** Enforces foreign keys on the connection of an operator's script, as its plan says. */
import { errorMessage } from '../../errors/causes.js';
import { badRequest } from '../../errors/microcluster-error.js';
import type { AnyConnection, CallOptions } from './any-connection.js';
import { countOrphans, describeNewOrphans, type Orphans } from './orphans.js';
import type { KeyMode, KeySetting } from './script-plan.js';
import { deletesRows, type ScriptStep } from './script-step.js';
import { quoteAlways } from './sql-literals.js';

const DROP_CASCADES = 'DROP TABLE would also delete or change the rows of';

export class ScriptKeys {
  private mode: KeyMode = 'on';
  /** The orphans that existed when a `checked` transaction began. */
  private orphans: Orphans | undefined;

  /** @param isLoad whether a `checked` transaction stands in for the default of a script that only loads */
  constructor(
    private readonly connection: Pick<AnyConnection, 'run'>,
    private readonly options: CallOptions,
    private readonly isLoad: boolean,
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

  /** @throws MicroclusterError 400 if `step` would run `ON DELETE` actions that the script does not expect, or omit them */
  async beforeStep(step: ScriptStep, setting: KeySetting): Promise<void> {
    if (!deletesRows(step) || setting === 'off') return;
    const isOmitted = this.mode === 'checked' && !this.isLoad;
    const isUnexpected = this.mode === 'on' && setting === 'default' && step.verb === 'DROP';
    const child = isOmitted || isUnexpected ? await this.dependentTable(step.target) : undefined;
    if (child === undefined) return;
    throw badRequest(
      isUnexpected
        ? `${DROP_CASCADES} "${child}" that refer to "${step.target}". Start the script with "PRAGMA foreign_keys = OFF;" to keep them, or with "PRAGMA foreign_keys = ON;" to apply their ON DELETE action`
        : `the ON DELETE action of "${child}" cannot run, because another statement of this transaction needs foreign keys off. Run this statement in a separate transaction`,
    );
  }

  /** Another table with rows that an `ON DELETE` action ties to `parent`. */
  private async dependentTable(parent: string): Promise<string | undefined> {
    const { rows } = await this.connection.run(
      `SELECT t.name, k."from", t.name = k."table" COLLATE NOCASE
       FROM sqlite_master t, pragma_foreign_key_list(t.name) k
       WHERE t.type = 'table' AND t.rootpage > 0 AND k."table" = ? COLLATE NOCASE AND k.seq = 0
         AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`,
      [parent],
      this.options,
    );
    for (const [table, column, isSelf] of rows) {
      // A table that is dropped loses its own rows in any case.
      if (Number(isSelf) === 1 && this.mode === 'on') continue;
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
