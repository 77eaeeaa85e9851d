/** Runs an operation as a list of steps. Each step is logged, ends at a failpoint, and can be undone. */
import { performance } from 'node:perf_hooks';
import type { EventLogger } from '../../errors/log-events.js';
import type { Failpoint, Failpoints } from './failpoints.js';

/** One step of an operation. */
export interface Step {
  /** The step's name, which is also the failpoint that follows it. */
  readonly done: Failpoint;
  readonly run: () => Promise<void>;
  /** Reverts the step, even if it only partly succeeded. */
  readonly undo?: () => Promise<void>;
}

export interface StepRunDeps {
  readonly failpoints: Pick<Failpoints, 'reach'>;
  readonly logger: Pick<EventLogger, 'debug' | 'error'>;
}

/** One run of an operation. */
export class StepRun {
  private readonly begun: Step[] = [];
  private readonly completed = new Set<Failpoint>();

  constructor(private readonly deps: StepRunDeps) {}

  /** Runs the steps in order, and stops at the first failure. @throws the error of that step */
  async run(steps: readonly Step[]): Promise<void> {
    const { failpoints, logger } = this.deps;
    for (const step of steps) {
      const since = performance.now();
      this.begun.push(step);
      await step.run();
      this.completed.add(step.done);
      const tookMs = Math.round(performance.now() - since);
      logger.debug?.({ event: 'step-done', step: step.done, tookMs });
      await failpoints.reach(step.done);
    }
  }

  /** Whether the named step has completed. */
  isDone(step: Failpoint): boolean {
    return this.completed.has(step);
  }

  /** Undoes the started steps in reverse order. A failed undo is logged, and the others still run. */
  async undo(): Promise<void> {
    for (const step of this.begun.splice(0).toReversed()) {
      try {
        await step.undo?.();
      } catch (error) {
        this.deps.logger.error({ event: 'rollback-failed', step: step.done, error });
      }
    }
  }
}
