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
  dependsOnKeys,
  foreignKeysSetBy,
  stepFailure,
  type Control,
  type ScriptStep,
} from './script-step.js';
import { quoteText } from './sql-literals.js';

/** The statements of a script. It is read once for its plan, and once for each attempt to run it. */
export type Script = () => Iterable<ScriptStep> | AsyncIterable<ScriptStep>;

/** What the script has asked for. By default, foreign keys are enforced. */
export type KeySetting = 'default' | 'on' | 'off';

export interface ScriptPlan {
  /** The number of statements. */
  readonly total: number;
  /** The transactions that need foreign keys off, by the number of their BEGIN. A script in one transaction has the number 0. */
  readonly withoutKeys: ReadonlySet<number>;
  /** Whether it sets no `PRAGMA foreign_keys`, and neither updates nor deletes rows, as an export does. */
  readonly onlyLoads: boolean;
  /** Whether it is the output of `.dump`, whose definitions SQLite has already accepted once. */
  readonly isDump: boolean;
  readonly createsTables: boolean;
  readonly hasRollback: boolean;
  /** Whether it has a `ROLLBACK TO`. */
  readonly hasPartialRollback: boolean;
  /** The application's tables that it creates or changes, in lowercase. */
  readonly tables: ReadonlySet<string>;
}

/** Follows a script's own transactions and its `PRAGMA foreign_keys`. */
export class ScriptState {
  keys: KeySetting = 'default';
  /** The kind of statement that has opened the script's transaction. */
  openedBy: 'begin' | 'savepoint' | undefined;
  private keysAtBegin: KeySetting = 'default';
  private readonly savepoints: string[] = [];

  /**
   * @returns the effect of `step` on the transaction. As in SQLite, an outermost savepoint begins and commits one.
   * @throws MicroclusterError 400 if `step` is not valid in this state
   */
  advance(step: ScriptStep): Control | undefined {
    const { control, target } = step;
    switch (control) {
      case 'begin':
        if (this.openedBy) throw badRequest('cannot start a transaction within a transaction');
        return this.begin(control);
      case 'commit':
      case 'rollback':
        if (!this.openedBy) throw badRequest(`cannot ${control} - no transaction is active`);
        return this.end(control);
      case 'savepoint':
        this.savepoints.push(target);
        return this.openedBy ? undefined : this.begin(control);
      case 'release':
      case 'rollback to': {
        const at = this.savepoints.lastIndexOf(target);
        if (at === -1) throw badRequest(`no such savepoint: ${target}`);
        this.savepoints.length = control === 'release' ? at : at + 1;
        const isLast = this.openedBy === 'savepoint' && this.savepoints.length === 0;
        return isLast ? this.end('commit') : undefined;
      }
      default:
        this.setKeys(foreignKeysSetBy(step));
        return undefined;
    }
  }

  private begin(openedBy: 'begin' | 'savepoint'): Control {
    this.openedBy = openedBy;
    this.keysAtBegin = this.keys;
    return 'begin';
  }

  private end(control: Control): Control {
    this.openedBy = undefined;
    this.savepoints.length = 0;
    this.keys = this.keysAtBegin;
    return control;
  }

  /**
   * The shell ignores the pragma after BEGIN. Apply OFF there anyway if the script has not chosen, because that is the
   * shell's default. An OFF that stays without effect still withdraws the permission for a DROP TABLE to cascade.
   */
  private setKeys(keys: 'on' | 'off' | undefined): void {
    if (keys === undefined) return;
    if (!this.openedBy) this.keys = keys;
    else if (keys === 'on') this.keys = this.keysAtBegin;
    else this.keys = this.keysAtBegin === 'on' ? 'default' : 'off';
  }
}

/** The shell recognizes its dumps by these statements too. */
const DUMP_START = ['PRAGMA foreign_keys=OFF', 'BEGIN TRANSACTION'];
const MIXED_KEYS =
  'a transaction cannot turn foreign keys on or off between its writes. Put "PRAGMA foreign_keys = OFF;" before all of them and "PRAGMA foreign_keys = ON;" after them, or run the parts in separate transactions';

/** They tune a database file, and have no effect on its contents. The engine rejects them. */
const FILE_PRAGMAS =
  /^(?:auto_vacuum|busy_timeout|cache_spill|journal_mode|locking_mode|page_size|synchronous|wal_autocheckpoint)$/;

/** @throws MicroclusterError 400 if the script's transactions do not match or mix the settings of foreign keys, or the engine would refuse a statement */
export async function planScript(
  script: Script,
  single: boolean,
  signal: AbortSignal,
): Promise<ScriptPlan> {
  const state = new ScriptState();
  const withoutKeys = new Set<number>();
  const tables = new Set<string>();
  const plan = {
    total: 0,
    onlyLoads: true,
    isDump: true,
    createsTables: false,
    hasRollback: false,
    hasPartialRollback: false,
  };
  /** `isOff` is the setting of its writes so far. */
  let transaction: { readonly begin: number; isOff?: boolean } = { begin: 0 };
  for await (const step of script()) {
    signal.throwIfAborted();
    plan.total += 1;
    try {
      if (state.advance(step) === 'begin' && !single) transaction = { begin: plan.total };
      if (/^(?:PRAGMA|VACUUM|ATTACH|DETACH)$/.test(step.verb) && !tunesFile(step))
        classify(step.sql);
      if ((single || state.openedBy) && dependsOnKeys(step)) {
        const isOff = state.keys === 'off';
        transaction.isOff ??= isOff;
        if (transaction.isOff !== isOff) throw badRequest(MIXED_KEYS);
        if (isOff) withoutKeys.add(transaction.begin);
      }
    } catch (cause) {
      const line = step.line === undefined ? '' : `, line ${step.line}`;
      throw stepFailure(step, cause, `statement ${plan.total}${line}`);
    }
    const creates = /^CREATE (?:VIRTUAL )?TABLE/.test(step.action);
    if (creates || changesTable(step)) tables.add(step.target);
    plan.createsTables ||= creates;
    plan.hasRollback ||= step.control === 'rollback';
    plan.hasPartialRollback ||= step.control === 'rollback to';
    plan.onlyLoads &&= isPartOfLoad(step);
    plan.isDump &&= isPartOfDump(step, plan.total);
  }
  if (single ? state.openedBy === 'begin' : state.openedBy) {
    throw badRequest(
      'The query leaves its transaction open, so it did not run; end it with COMMIT',
    );
  }
  tables.delete('sqlite_sequence');
  return { ...plan, isDump: plan.isDump && plan.createsTables, withoutKeys, tables };
}

function isPartOfLoad(step: ScriptStep): boolean {
  if (foreignKeysSetBy(step) !== undefined) return false;
  return !changesTable(step) || !/^(?:UPDATE|DELETE)|REPLACE/.test(step.action);
}

/** A table rebuild can start like a dump, but it drops or renames a table. @param number counted from 1 */
function isPartOfDump({ sql, verb }: ScriptStep, number: number): boolean {
  const start = DUMP_START[number - 1];
  return start === undefined ? verb !== 'DROP' && verb !== 'ALTER' : sql === start;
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
export function adaptToCluster(
  step: ScriptStep,
  { tables, createsTables }: ScriptPlan,
): ScriptStep | undefined {
  if (tables.size === 0) return step;
  // Only some builds of SQLite have this table. It holds statistics for the query planner.
  if (tunesFile(step) || (step.verb === 'INSERT' && step.target === 'sqlite_stat4'))
    return undefined;
  if (step.target.startsWith('sqlite_') && PRESERVED_ROWID.test(step.sql))
    return { ...step, sql: step.sql.replace(PRESERVED_ROWID, '$1NULL') };
  if (!createsTables || !/^DELETE\s+FROM\s+\W?sqlite_sequence\W?$/i.test(step.sql)) return step;
  // Keep the counters of other tables, which would otherwise reuse the IDs of deleted rows.
  const names = [...tables].map(quoteText).join(', ');
  return { ...step, sql: `${step.sql} WHERE lower(name) IN (${names})` };
}
