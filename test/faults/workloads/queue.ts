/** Adds jobs in every way, and waits for and cancels the jobs that any client has added. */
import { checkQueue } from '../checkers/queue.js';
import type { Verdict } from '../checkers/violation.js';
import {
  queueResultSchema,
  type NewJob,
  type QueueCall,
  type QueueResult,
} from '../history/queue.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload, type Clock, type ReadExecutions } from './workload.js';

const SHARE_DELAYED = 0.1;
const SHARE_FAILING_ONCE = 0.1;
const SHARE_WITH_CONCURRENCY_KEY = 0.3;
/** Long enough that a member usually has a running job when a fault begins. */
const MAX_WORK_MS = 600;
/** Outlasts a failover, and is below the client's timeout. */
const WAIT_MS = 8_000;
/** Waits and cancellations choose among this many of the newest jobs, which are likely to be unfinished. */
const RECENT_JOBS = 4;

const WEIGHTS = { add: 4, batch: 2, unique: 3, endless: 1, wait: 5, cancel: 2, cancelEndless: 2 };
const ACTIONS = Object.entries(WEIGHTS).flatMap(([action, length]) =>
  Array.from({ length }, () => action as keyof typeof WEIGHTS),
);

export class QueueWorkload extends RecordedWorkload<QueueCall, QueueResult> {
  readonly name = 'queue';
  /** A member keeps adding jobs while one of its clients waits. */
  override readonly clientFactor = 2;
  /** Keeps the additions slower than the handlers, so that the queue drains quickly. */
  override readonly extraPauseMs = 200;
  private nextJob = 1;
  private recent: string[] = [];

  constructor(
    clock: Clock,
    private readonly executions: ReadExecutions,
  ) {
    super(clock);
  }

  async act(session: Session, random: Random): Promise<void> {
    const add = (...jobs: NewJob[]) => this.add(session, random, jobs);
    switch (this.recent.length === 0 ? 'add' : random.pick(ACTIONS)) {
      case 'add':
        return add(this.newJob(random));
      case 'batch':
        return add(this.newJob(random), this.newJob(random), this.newJob(random));
      case 'unique': {
        const onDuplicate = random.pick(['ignore', 'rerun', 'replace'] as const);
        // The later additions meet an active job and its successor.
        for (let count = 0; count < 4; count += 1)
          await add(this.newJob(random, { uniqueKey: onDuplicate, onDuplicate }));
        return;
      }
      case 'endless':
        return add({ ...this.newJob(random), workMs: null, options: {} });
      case 'wait':
        return this.wait(session, random.pick(this.recent));
      case 'cancel':
        await this.send(session, { kind: 'cancel', id: random.pick(this.recent) });
        return;
      case 'cancelEndless':
        return this.cancelEndless(session);
    }
  }

  /** Throws until the queue is empty. */
  async finish(session: Session): Promise<void> {
    await this.cancelEndless(session);
    const result = await this.send(session, { kind: 'read' });
    if (result?.kind !== 'read')
      throw new Error(`the read failed: ${JSON.stringify(this.history.at(-1))}`);
    if (result.unfinished > 0) throw new Error(`${result.unfinished} jobs are unfinished`);
    for (const id of this.recent) await this.wait(session, id);
  }

  check(): Verdict {
    return checkQueue(this.history, this.executions());
  }

  protected override showsAvailability({ kind }: QueueResult): boolean {
    return kind !== 'timeout';
  }

  private newJob(random: Random, options: NewJob['options'] = {}): NewJob {
    return {
      job: this.nextJob++,
      workMs: random.integer(0, MAX_WORK_MS),
      failsOnce: random.fraction() < SHARE_FAILING_ONCE,
      options: {
        ...(random.fraction() < SHARE_DELAYED && { delayMs: random.integer(1, 500) }),
        ...(random.fraction() < SHARE_WITH_CONCURRENCY_KEY && {
          concurrencyKey: random.pick(['a', 'b', 'c']),
        }),
        ...options,
      },
    };
  }

  private async add(session: Session, random: Random, jobs: readonly NewJob[]): Promise<void> {
    const transaction = random.pick(['none', 'none', 'none', 'commit', 'rollback'] as const);
    const result = await this.send(session, { kind: 'add', jobs, transaction });
    if (result?.kind === 'added' && jobs[0]?.workMs !== null)
      this.recent = [...this.recent, ...result.jobs.map(({ id }) => id)].slice(-RECENT_JOBS);
  }

  private async wait(session: Session, id: string): Promise<void> {
    await this.send(session, { kind: 'wait', id, timeoutMs: WAIT_MS });
  }

  /** Asks for their ids, because an addition with an unknown outcome returns none. */
  private async cancelEndless(session: Session): Promise<void> {
    const result = await this.send(session, { kind: 'endless' });
    for (const id of result?.kind === 'endless' ? result.ids : [])
      await this.send(session, { kind: 'cancel', id });
  }

  private async send(session: Session, call: QueueCall): Promise<QueueResult | undefined> {
    const operation = await this.perform(session, call, { path: 'queue', body: call }, (it) =>
      queueResultSchema.parse(it),
    );
    return operation.outcome === 'ok' ? operation.result : undefined;
  }
}
