/**
 * Reads an operator's script before it runs, without I/O on the database.
 *
 * SQLite ignores `PRAGMA foreign_keys` inside a transaction, and a table rebuild then deletes the rows that refer to the
 * table. The setting that a transaction needs must therefore be known before it begins.
 */
import { classify } from '@microcluster/dqlite/internal';
import { badRequest } from '../../errors/microcluster-error.js';
import {
  changesTable,
  deletesRows,
  foreignKeysSetBy,
  stepFailure,
  type ScriptStep,
} from './script-step.js';
import { quoteText } from './sql-literals.js';

/** The statements of a script. It is read once for its plan, and once for each attempt to run it. */
export type Script = () => Iterable<ScriptStep> | AsyncIterable<ScriptStep>;

/** What the script has asked for. By default, foreign keys are enforced. */
export type KeySetting = 'default' | 'on' | 'off';

/** How a transaction treats foreign keys. With `checked`, they are off, and its commit fails if it has left orphans. */
export type KeyMode = 'on' | 'off' | 'checked';

export interface ScriptPlan {
  /** The number of statements. */
  readonly total: number;
  /** The modes other than `on`, by the number of the transaction's BEGIN. A script in one transaction has the number 0. */
  readonly keyModes: ReadonlyMap<number, KeyMode>;
  /** Whether it sets no `PRAGMA foreign_keys`, and neither updates nor deletes rows, as an export does. */
  readonly onlyLoads: boolean;
  readonly hasRollback: boolean;
  /** The application's tables that it creates or changes, in lowercase. */
  readonly tables: ReadonlySet<string>;
}

/** Follows a script's own transactions and its `PRAGMA foreign_keys`. */
export class ScriptState {
  keys: KeySetting = 'default';
  inTransaction = false;
  private keysAtBegin: KeySetting = 'default';

  /** @param single whether the whole script runs in one transaction */
  constructor(private readonly single: boolean) {}

  /** @throws MicroclusterError 400 if `step` is not valid in this state */
  advance(step: ScriptStep): void {
    const { control } = step;
    if (control === 'begin') {
      if (this.inTransaction) throw badRequest('cannot start a transaction within a transaction');
      this.inTransaction = true;
      this.keysAtBegin = this.keys;
    } else if (control === 'commit' || control === 'rollback') {
      if (!this.inTransaction) throw badRequest(`cannot ${control} - no transaction is active`);
      this.inTransaction = false;
      this.keys = this.keysAtBegin;
    } else if (control === 'savepoint' && !this.single && !this.inTransaction) {
      throw badRequest('a savepoint needs an open transaction; begin the query with BEGIN');
    }
    // The shell ignores the pragma after BEGIN. Apply OFF there anyway, because it is the shell's default.
    const keys = foreignKeysSetBy(step);
    if (keys === 'off' || (keys === 'on' && !this.inTransaction)) this.keys = keys;
  }
}

/** They tune a database file, and have no effect on its contents. The engine rejects them. */
const FILE_PRAGMAS =
  /^(?:auto_vacuum|busy_timeout|cache_spill|journal_mode|locking_mode|page_size|synchronous|wal_autocheckpoint)$/;

/** @throws MicroclusterError 400 if the script's transactions do not match, or the engine would refuse a statement */
export async function planScript(
  script: Script,
  single: boolean,
  signal: AbortSignal,
): Promise<ScriptPlan> {
  const state = new ScriptState(single);
  const keyModes = new Map<number, KeyMode>();
  const tables = new Set<string>();
  const plan = { total: 0, keyModes, tables, onlyLoads: true, hasRollback: false };
  const settings = new Set<KeySetting>();
  let begin = 0;
  for await (const step of script()) {
    signal.throwIfAborted();
    plan.total += 1;
    try {
      state.advance(step);
      if (/^(?:PRAGMA|VACUUM|ATTACH|DETACH)$/.test(step.verb) && !tunesFile(step))
        classify(step.sql);
    } catch (cause) {
      const line = step.line === undefined ? '' : `, line ${step.line}`;
      throw stepFailure(step, cause, `statement ${plan.total}${line}`);
    }
    if (step.control === 'begin' && !single) {
      begin = plan.total;
      settings.clear();
    }
    plan.hasRollback ||= step.control === 'rollback';
    plan.onlyLoads &&= isPartOfLoad(step);
    if (changesTable(step) || step.action.startsWith('CREATE TABLE')) tables.add(step.target);
    if (!changesTable(step) || !(single || state.inTransaction)) continue;
    settings.add(state.keys);
    if (settings.has('off')) keyModes.set(begin, settings.size === 1 ? 'off' : 'checked');
  }
  if (state.inTransaction) {
    throw badRequest(
      'The query leaves its transaction open, so it did not run; end it with COMMIT',
    );
  }
  tables.delete('sqlite_sequence');
  return plan;
}

function isPartOfLoad(step: ScriptStep): boolean {
  if (foreignKeysSetBy(step) !== undefined) return false;
  if (!changesTable(step) || step.verb === 'DROP') return true;
  return step.verb !== 'UPDATE' && !deletesRows(step);
}

function tunesFile({ verb, target, argument }: ScriptStep): boolean {
  return verb === 'PRAGMA' && argument !== undefined && FILE_PRAGMAS.test(target);
}

/** `.dump --preserve-rowids` also numbers the rows of SQLite's own tables, where the cluster has other rows. */
const PRESERVED_ROWID = /^(INSERT INTO sqlite_(?:sequence|stat1)\(rowid,[\w,]+\) VALUES\()\d+/;

/**
 * Adapts a statement of an export, which was written for an empty database file.
 *
 * @returns `undefined` for a statement to skip
 */
export function adaptToCluster(step: ScriptStep, { tables }: ScriptPlan): ScriptStep | undefined {
  if (tables.size === 0) return step;
  // Only some builds of SQLite have this table. It holds statistics for the query planner.
  if (tunesFile(step) || (step.verb === 'INSERT' && step.target === 'sqlite_stat4'))
    return undefined;
  if (step.target.startsWith('sqlite_') && PRESERVED_ROWID.test(step.sql))
    return { ...step, sql: step.sql.replace(PRESERVED_ROWID, '$1NULL') };
  if (step.verb !== 'DELETE' || !/^DELETE\s+FROM\s+\W?sqlite_sequence\W?$/i.test(step.sql))
    return step;
  // Keep the counters of other tables, which would otherwise reuse the IDs of deleted rows.
  const names = [...tables].map(quoteText).join(', ');
  return { ...step, sql: `${step.sql} WHERE lower(name) IN (${names})` };
}
