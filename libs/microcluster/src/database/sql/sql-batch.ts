/** Runs an operator's statements in order on one connection, as the `sqlite3` shell does (protocol.md, "SQL"). */
import { classify, splitStatements } from '@microcluster/dqlite/internal';
import { errorMessage } from '../../errors/causes.js';
import {
  withConnection,
  type AnyConnection,
  type CallOptions,
  type ConnectionSource,
} from './any-connection.js';
import { readOnly } from './read-only-connection.js';
import { isCausedByKeys, ScriptKeys } from './script-keys.js';
import {
  adaptToCluster,
  planScript,
  ScriptState,
  type Script,
  type ScriptPlan,
} from './script-plan.js';
import { ScriptProgress } from './script-progress.js';
import {
  foreignKeysSetBy,
  scriptFailure,
  stepFailure,
  stepOf,
  type Control,
  type ScriptStep,
} from './script-step.js';
import { rejectHiddenLines } from './hidden-lines.js';

/** The options of a batch. */
export interface SqlBatchOptions {
  /** Aborts the batch. Uncommitted statements are rolled back. */
  readonly signal: AbortSignal;
  /** The timeout of each statement, in milliseconds. Default: the engine's. */
  readonly deadlineMs?: number;
  /** Runs all statements in one transaction, which includes their own transactions. Default `false`. */
  readonly transaction?: boolean;
  /** Rejects the first statement that would change anything, with the reason `QUERY_WRITES`. Default `false`. */
  readonly readOnly?: boolean;
  /** Whether an error says which statements were committed. Default `true`. */
  readonly reportsCommits?: boolean;
}

/** The connection of a batch, as one statement sees it. */
export interface StepContext {
  readonly connection: AnyConnection;
  readonly options: CallOptions & { readonly signal: AbortSignal };
  readonly inTransaction: boolean;
  readonly holdsWriteLock: boolean;
}

/** Sends the statements of a batch, and handles their results. */
export interface BatchHandler {
  /** Called before the first statement. If it is called again, the earlier statements were rolled back. */
  start(total: number): void | Promise<void>;
  /** @param context `undefined` if the batch runs the statement itself, as it does BEGIN. It then has no result. */
  handle(step: ScriptStep, context: StepContext | undefined): Promise<void>;
  /** Called when the script will not be read again, before its last statement runs. */
  onRead?: (() => Promise<void>) | undefined;
}

/** @throws InvalidValueError as {@link rejectHiddenLines} does */
export function stepsOf(query: string): ScriptStep[] {
  rejectHiddenLines(query);
  return splitStatements(query).map(stepOf);
}

/**
 * Runs `script`. Each statement commits separately, unless the script has `BEGIN` and `COMMIT` or `options.transaction`
 * is set. If a statement fails, the open transaction is rolled back, and earlier commits remain.
 *
 * Exports list their tables in any order, because the shell does not enforce foreign keys by default. If that stops a
 * script before its first commit, it runs again, and its foreign keys are checked at the commit.
 *
 * @throws MicroclusterError 400 for SQL that SQLite rejects, and for a script that leaves its transaction open. Other
 * database errors keep their status. The message starts with `Failed to execute query` for a statement that returns
 * rows, and with `Failed to exec query` otherwise.
 */
export async function runBatch(
  engine: ConnectionSource,
  script: Script,
  options: SqlBatchOptions,
  handler: BatchHandler,
): Promise<void> {
  const { signal } = options;
  const plan = await planScript(script, options.transaction === true, signal);
  let progress = new ScriptProgress(plan);
  const attempt = (isLoad: boolean): Promise<boolean> =>
    withConnection(engine, signal, async (acquired) => {
      const connection = options.readOnly ? await readOnly(acquired, { signal }) : acquired;
      const run = new BatchRun(connection, plan, options, isLoad, progress);
      try {
        await run.all(script, handler);
        return true;
      } catch (error) {
        if (!isLoad && plan.onlyLoads && run.canRestart && isCausedByKeys(error)) return false;
        throw error;
      }
    });
  try {
    if (await attempt(false)) return;
    progress = new ScriptProgress(plan);
    await attempt(true);
  } catch (error) {
    const isReported = options.reportsCommits !== false && options.readOnly !== true;
    const outcome = isReported ? progress.describe(error) : undefined;
    throw outcome === undefined
      ? error
      : scriptFailure(`${errorMessage(error)}. ${outcome}`, error);
  }
}

const OWN_TRANSACTION = 'microcluster_script';

/** One attempt to run a script. After a failure, release the connection. */
class BatchRun {
  private readonly single: boolean;
  private readonly callOptions: StepContext['options'];
  private readonly state = new ScriptState();
  /** Absent in a read-only batch, whose connection rejects every pragma. */
  private readonly keys: ScriptKeys | undefined;
  /** Whether the latest transaction has taken the write lock. */
  private hasLocked = false;

  constructor(
    private readonly connection: AnyConnection,
    private readonly plan: ScriptPlan,
    private readonly options: SqlBatchOptions,
    private readonly isLoad: boolean,
    private readonly progress: ScriptProgress,
  ) {
    const { signal, deadlineMs } = options;
    this.single = options.transaction === true;
    this.callOptions = { signal, ...(deadlineMs !== undefined && { deadlineMs }) };
    if (!options.readOnly) this.keys = new ScriptKeys(connection, this.callOptions);
  }

  /** A foreign key that the last statement breaks stays broken, so that is no reason to restart. */
  get canRestart(): boolean {
    const { hasCommitted, number } = this.progress;
    return this.inTransaction && !hasCommitted && number < this.plan.total;
  }

  private get inTransaction(): boolean {
    return this.single || this.state.openedBy !== undefined;
  }

  async all(script: Script, handler: BatchHandler): Promise<void> {
    await handler.start(this.plan.total);
    // Only this setting accepts a stored definition that has a string in double quotes.
    if (this.plan.isDump && !this.options.readOnly)
      await this.connection.run('PRAGMA writable_schema = ON', [], this.callOptions);
    if (this.single) await this.begin('immediate');
    for await (const step of script()) {
      this.progress.number += 1;
      const isLast = this.progress.number === this.plan.total;
      if (isLast) await handler.onRead?.();
      try {
        await this.one(step, handler);
      } catch (cause) {
        throw stepFailure(step, cause, this.positionOf(step));
      }
      if (!this.inTransaction) this.progress.settle();
      if (isLast) break;
    }
    if (this.single) await this.commit();
  }

  private async one(given: ScriptStep, handler: BatchHandler): Promise<void> {
    const { connection, callOptions: options, keys, state } = this;
    const control = state.advance(given);
    if (control !== undefined) await this.control(control, given);
    const isApplied =
      (control && given.control !== 'savepoint') || (keys && foreignKeysSetBy(given));
    const step = isApplied ? undefined : adaptToCluster(given, this.plan);
    if (step === undefined) return handler.handle(given, undefined);
    const { inTransaction } = this;
    if (!inTransaction) await keys?.use(state.keys === 'off' ? 'off' : 'on');
    await keys?.beforeStep(step, state.keys);
    this.hasLocked ||= step.action !== '';
    const holdsWriteLock = inTransaction && this.hasLocked && !this.options.readOnly;
    const run = (): Promise<void> =>
      handler.handle(step, { connection, options, inTransaction, holdsWriteLock });
    await (!inTransaction && classify(step.sql).writes ? this.progress.commit(run, step) : run());
  }

  private async control(control: Control, { isDeferred }: ScriptStep): Promise<void> {
    if (this.single) {
      // Use a savepoint only if necessary, because SQLite copies every page that changes after it.
      if (this.plan.hasRollback) await this.controlNested(control);
    } else if (control === 'begin') {
      await this.begin(isDeferred ? 'deferred' : 'immediate');
    } else if (control === 'commit') await this.commit();
    else await this.connection.rollback(this.callOptions);
  }

  private async controlNested(control: Control): Promise<void> {
    const verbs = {
      begin: ['SAVEPOINT'],
      commit: ['RELEASE'],
      rollback: ['ROLLBACK TO', 'RELEASE'],
    };
    for (const verb of verbs[control]) {
      await this.connection.run(`${verb} ${OWN_TRANSACTION}`, [], this.callOptions);
    }
  }

  private async begin(mode: 'immediate' | 'deferred'): Promise<void> {
    const planned = this.plan.withoutKeys.has(this.progress.number) ? 'off' : 'on';
    await this.keys?.use(this.isLoad ? 'checked' : planned);
    await this.connection.begin(mode, this.callOptions);
    this.hasLocked = mode === 'immediate';
    await this.keys?.afterBegin();
  }

  private async commit(): Promise<void> {
    await this.keys?.beforeCommit();
    await this.progress.commit(() => this.connection.commit(this.callOptions));
  }

  private positionOf({ line }: ScriptStep): string {
    const position = `statement ${this.progress.number} of ${this.plan.total}`;
    return line === undefined ? position : `${position}, line ${line}`;
  }
}
