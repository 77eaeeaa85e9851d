/** Runs an operation as a list of steps: each can be seen in the log, be where a test stops it, and be undone. */
import { performance } from 'node:perf_hooks';
import type { LoggerService } from '@nestjs/common';
import type { Failpoint, Failpoints } from './failpoints.js';

/** One step of an operation. */
export interface Step {
  /** Its name: what has been done when it is over. */
  readonly done: Failpoint;
  readonly run: () => Promise<void>;
  /** Takes back what the step has done, also if that was only half of it. */
  readonly undo?: () => Promise<void>;
}

/** What the steps of any operation pass. */
export interface StepRunDeps {
  readonly failpoints: Pick<Failpoints, 'reach'>;
  readonly logger: Pick<LoggerService, 'debug' | 'error'>;
}

/** One operation under way. */
export class StepRun {
  private readonly begun: Step[] = [];
  private readonly over = new Set<Failpoint>();

  constructor(private readonly deps: StepRunDeps) {}

  /** Runs the steps in order. @throws the error of the first that fails, after which none is begun */
  async run(steps: readonly Step[]): Promise<void> {
    const { failpoints, logger } = this.deps;
    for (const step of steps) {
      const since = performance.now();
      this.begun.push(step);
      await step.run();
      this.over.add(step.done);
      const tookMs = Math.round(performance.now() - since);
      logger.debug?.({ event: 'step-done', step: step.done, tookMs });
      await failpoints.reach(step.done);
    }
  }

  /** Whether the step of this name is over. */
  isDone(step: Failpoint): boolean {
    return this.over.has(step);
  }

  /** Undoes what has begun, the last step first. One that cannot be undone is logged, and does not hold up the others. */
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
