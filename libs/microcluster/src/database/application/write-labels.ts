/**
 * Names the route or the job that a statement belongs to, so that the doctor can say which of them holds the write lock.
 *
 * A label costs a new asynchronous context for each request, and a copy of the options for each statement. Labels are
 * therefore tracked only after writers have waited. Work that began before then has no label, and is only known to be
 * running.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { SqlCallOptions } from '@microcluster/dqlite';
import { withLabel } from '@microcluster/dqlite/internal';
import { performance } from '@microcluster/dqlite/internal/timers';

/** A request or a task that is running. */
export interface LabeledWork {
  readonly label: string;
  /** On the `performance.now()` clock. */
  readonly startedAt: number;
}

export class WriteLabels {
  private readonly context = new AsyncLocalStorage<string>();
  private readonly running = new Set<LabeledWork>();
  private since = Infinity;

  get isTracking(): boolean {
    return this.since !== Infinity;
  }

  /** The work that has started since this time has its label. `Infinity` while labels are not tracked. */
  get trackedSince(): number {
    return this.since;
  }

  /** The tasks that {@link runTask} is running. */
  get tasks(): Iterable<LabeledWork> {
    return this.running;
  }

  startTracking(): void {
    this.since = Math.min(this.since, performance.now());
  }

  stopTracking(): void {
    this.since = Infinity;
  }

  /** Gives `label` to the statements of `work`, if labels are tracked. */
  run<T>(label: string, work: () => T): T {
    return this.isTracking ? this.context.run(label, work) : work();
  }

  /** Like {@link run}, and lists the work in {@link tasks} until it ends. */
  async runTask<T>(label: string, work: () => Promise<T>): Promise<T> {
    const task = { label, startedAt: performance.now() };
    this.running.add(task);
    try {
      return await this.run(label, work);
    } finally {
      this.running.delete(task);
    }
  }

  /** Adds the caller's label to the options of a call. */
  addTo<Options extends SqlCallOptions>(
    options: Options | undefined,
  ): Options | SqlCallOptions | undefined {
    const label = this.isTracking ? this.context.getStore() : undefined;
    return label === undefined
      ? options
      : withLabel<Options | SqlCallOptions>(options ?? {}, label);
  }
}
