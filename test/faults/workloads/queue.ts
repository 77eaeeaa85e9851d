/** Additions of jobs: on their own, in transactions that commit, and in transactions that roll back. */
import { z } from 'zod';
import { checkQueue, type QueueCall, type QueueResult } from '../checkers/queue.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload, type Clock, type ReadExecutions } from './workload.js';

const SHARE_DELAYED = 0.1;
const SHARE_FAILING_ONCE = 0.05;
/** Long enough that a member usually has a running job when a fault begins. */
const MAX_WORK_MS = 600;

const resultSchema = z.number().nullable();

export class QueueWorkload extends RecordedWorkload<QueueCall, QueueResult> {
  readonly name = 'queue';
  /** Keeps the additions slower than the handlers, so that the queue drains quickly. */
  override readonly extraPauseMs = 150;
  private nextJob = 1;

  constructor(
    clock: Clock,
    private readonly executions: ReadExecutions,
  ) {
    super(clock);
  }

  async act(session: Session, random: Random): Promise<void> {
    const job = this.nextJob;
    this.nextJob += 1;
    const transaction = random.pick(['none', 'none', 'commit', 'rollback'] as const);
    const details = {
      delayMs: random.fraction() < SHARE_DELAYED ? random.integer(1, 500) : 0,
      workMs: random.integer(0, MAX_WORK_MS),
      failsOnce: random.fraction() < SHARE_FAILING_ONCE,
    };
    await this.send(session, { kind: 'add', job, transaction }, details);
  }

  /** Throws until the queue is empty. */
  async finish(session: Session): Promise<void> {
    const operation = await this.send(session, { kind: 'count' });
    if (operation.outcome !== 'ok') throw new Error(operation.reason);
    if (operation.result !== 0) throw new Error(`${operation.result} jobs are unfinished`);
  }

  check(): Verdict {
    return checkQueue(this.history, this.executions());
  }

  private send(session: Session, call: QueueCall, details: object = {}) {
    return this.perform(session, call, { path: 'queue', body: { ...call, ...details } }, (it) =>
      resultSchema.parse(it),
    );
  }
}
