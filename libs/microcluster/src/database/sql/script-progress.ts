/** Tracks how far an operator's script has come, so that its error can say which statements to run again. */
import { databaseCauseOf, describeError } from '../../errors/error-mapping.js';
import type { ScriptPlan } from './script-plan.js';
import type { ScriptStep } from './script-step.js';

/** Statements are counted from 1. */
export class ScriptProgress {
  /** The current statement. */
  number = 0;
  /** Whether a statement has been committed, so that a failure no longer undoes everything. */
  hasCommitted = false;
  /** The last statement after which no transaction was open. */
  private settled = 0;
  private isCommitting = false;
  /** Whether the current statement keeps the rows that it has changed before an error. */
  private keepsRows = false;

  constructor(
    private readonly plan: Pick<ScriptPlan, 'total' | 'hasRollback' | 'hasPartialRollback'>,
  ) {}

  /**
   * Runs a COMMIT, or a write outside a transaction.
   *
   * @param step the write
   */
  async commit(
    work: () => Promise<void>,
    step?: Pick<ScriptStep, 'action' | 'returnsRows'>,
  ): Promise<void> {
    this.isCommitting = true;
    // A write with RETURNING runs in a transaction of its own, which an error rolls back.
    this.keepsRows = step?.returnsRows === false && step.action.includes('OR FAIL');
    await work();
    this.isCommitting = false;
    this.hasCommitted = true;
    this.settle();
  }

  /** Records that the current statement has finished, and has left no transaction open. */
  settle(): void {
    this.settled = this.number;
  }

  /** The outcome of each statement after `error`. `undefined` if the script was rejected, and has changed nothing. */
  describe(error: unknown): string | undefined {
    const { number, settled, plan } = this;
    const { status, reason } = describeError(error);
    const isRejected = status < 500;
    // An error that is not the database's, such as a full disk for the result, can follow the commit.
    const isUnknown =
      this.isCommitting && (databaseCauseOf(error) ? reason === 'OUTCOME_UNKNOWN' : !isRejected);
    const isPartial = this.isCommitting && this.keepsRows && followsConflictClause(error);
    const failed = isPartial
      ? 'failed, but has kept the rows that it changed before the error'
      : 'failed';
    if (!this.hasCommitted && !isUnknown && !isPartial)
      return isRejected ? undefined : 'Nothing was committed';
    const exception =
      plan.hasRollback || plan.hasPartialRollback ? ', except for what the script rolled back' : '';
    return [
      this.hasCommitted
        ? range(1, settled, `was committed${exception}`)
        : range(1, settled, 'changed nothing'),
      ...(isUnknown
        ? [range(settled + 1, number, 'may or may not have been committed')]
        : [
            range(settled + 1, number - 1, 'was rolled back'),
            range(Math.max(settled + 1, number), number, failed),
          ]),
      range(number + 1, plan.total, 'did not run'),
    ]
      .filter((sentence) => sentence !== undefined)
      .join('. ');
  }
}

/** A foreign key ignores `OR FAIL`, and undoes the whole statement. */
function followsConflictClause(error: unknown): boolean {
  return /^(?:UNIQUE|CHECK|NOT NULL) constraint failed/.test(databaseCauseOf(error)?.message ?? '');
}

/** @param predicate in the singular */
function range(first: number, last: number, predicate: string): string | undefined {
  if (first > last) return undefined;
  if (first === last) return `Statement ${first} ${predicate}`;
  return `Statements ${first} to ${last} ${predicate.replace(/^was/, 'were')}`;
}
