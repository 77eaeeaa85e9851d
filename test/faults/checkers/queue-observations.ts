/** Indexes a queue's history by job. */
import type { Execution } from '../history/execution.js';
import type { JobStep, NewJob, QueueOperation, QueueResult } from '../history/queue.js';

/** One job of an acknowledged addition. */
export interface AcceptedJob extends NewJob {
  readonly id: string;
  readonly isDuplicate: boolean;
  readonly began: number;
  readonly ended: number;
  readonly from: number;
  readonly to: number | null;
}

/** The response to a wait or a cancellation. */
type JobResponse = QueueResult & {
  readonly id: string;
  readonly began: number;
  readonly ended: number;
};

export class QueueObservations {
  readonly jobs = new Map<number, NewJob>();
  readonly accepted = new Map<number, AcceptedJob>();
  readonly rolledBack: NewJob[] = [];
  readonly rejected: NewJob[] = [];
  readonly batches: (readonly NewJob[])[] = [];
  readonly responses: JobResponse[] = [];
  /** The ids with a cancellation that has, or may have, taken effect. */
  readonly maybeCanceled = new Set<string>();
  readonly started: ReadonlySet<number>;
  steps: readonly JobStep[] = [];
  /** When a read first found the queue empty. Until then, an unfinished job may only be late. */
  drainedAt: number | undefined;
  private readonly stepsById: ReadonlyMap<string, readonly JobStep[]>;

  constructor(
    history: readonly QueueOperation[],
    readonly executions: readonly Execution[],
  ) {
    for (const operation of history) this.observe(operation);
    this.started = new Set(executions.flatMap((it) => (it.kind === 'job-started' ? [it.job] : [])));
    this.stepsById = groupBy(this.steps, ({ id }) => id);
  }

  stepsOf(id: string): readonly JobStep[] {
    return this.stepsById.get(id) ?? [];
  }

  lastStep(id: string): JobStep | undefined {
    return this.stepsOf(id).at(-1);
  }

  hasStepAfter(id: string, position: number | null): boolean {
    return (this.lastStep(id)?.position ?? 0) > (position ?? Infinity);
  }

  mustHaveCompleted({ id, ended }: AcceptedJob): boolean {
    return ended < (this.drainedAt ?? 0) && !this.maybeCanceled.has(id);
  }

  responsesOf<Kind extends JobResponse['kind']>(kind: Kind): (JobResponse & { kind: Kind })[] {
    return this.responses.filter((it): it is JobResponse & { kind: Kind } => it.kind === kind);
  }

  private observe(operation: QueueOperation): void {
    const { call, outcome, began, ended } = operation;
    const result = outcome === 'ok' ? operation.result : undefined;
    if (result?.kind === 'read' && result.unfinished === 0) {
      this.steps = result.steps;
      this.drainedAt ??= began;
    }
    if ('id' in call && result) this.responses.push({ ...result, id: call.id, began, ended });
    if (call.kind === 'cancel' && (outcome === 'unknown' || result?.kind === 'canceled'))
      this.maybeCanceled.add(call.id);
    if (call.kind !== 'add') return;
    if (call.jobs.length > 1) this.batches.push(call.jobs);
    for (const [at, job] of call.jobs.entries()) {
      this.jobs.set(job.job, job);
      if (outcome === 'failed') this.rejected.push(job);
      else if (call.transaction === 'rollback') this.rolledBack.push(job);
      else if (result?.kind === 'added') {
        const { id = 'missing', isDuplicate = false } = result.jobs[at] ?? {};
        this.accepted.set(job.job, {
          ...job,
          id,
          isDuplicate,
          began,
          ended,
          from: result.from,
          to: result.to,
        });
      }
    }
  }
}

/** Leaves out the items without a key. */
export function groupBy<Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key | undefined,
): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (key === undefined) continue;
    const group = groups.get(key) ?? [];
    group.push(item);
    groups.set(key, group);
  }
  return groups;
}
