/** Tracks the application's code that a service is running, so that a shutdown can wait for it or interrupt it. */
import { shuttingDown } from './service-database.js';
import type { Session } from './service-runtime.js';
import { aborted, forwardAbort, waitAtMost, type Abortable } from './signals.js';

/** How long a task gets to react to its signal at shutdown. */
const ABORT_TIMEOUT_MS = 3_000;
/** How long a service tries to record its state at shutdown. Without a quorum, other members clean up later. */
export const CLEANUP_TIMEOUT_MS = 3_000;

export class RunningTasks {
  private readonly tasks = new Map<Abortable, Promise<unknown>>();

  /** Runs `task` with a signal that aborts with any of `signals`, and at the end of a shutdown's grace period. */
  run<T>(
    signals: readonly (AbortSignal | undefined)[],
    task: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const controller = new AbortController();
    return this.track(controller, signals, () => task(controller.signal));
  }

  /** Like {@link run}, for a task that has its own controller. */
  async track<T>(
    controller: Abortable,
    signals: readonly (AbortSignal | undefined)[],
    task: () => Promise<T>,
  ): Promise<T> {
    const unlink = forwardAbort(controller, ...signals);
    const result = task();
    this.tasks.set(controller, result);
    try {
      return await result;
    } finally {
      unlink();
      this.tasks.delete(controller);
    }
  }

  /** Resolves when the session is closing, and the tasks have finished, or were aborted and had time to react. */
  async drain({ closing, closed }: Session, graceMs: number): Promise<void> {
    await aborted(closing);
    await waitAtMost(graceMs, this.settled(), closed);
    for (const controller of this.tasks.keys()) controller.abort(shuttingDown());
    await waitAtMost(ABORT_TIMEOUT_MS, this.settled(), closed);
  }

  private settled(): Promise<unknown> {
    return Promise.allSettled(this.tasks.values());
  }
}
