/** The loop that all background work runs in. */
import { inRootContext, nextTurn, setTimeout } from '@microcluster/nest/timers';
import { Injectable, Logger } from '@nestjs/common';
import { ServiceDatabase } from './service-database.js';
import { describeFailure } from './service-error.js';
import { forwardAbort, pause } from './signals.js';

/** How often a loop checks the database if no message wakes it. This only matters after a lost message. */
export const POLL_INTERVAL_MS = 5_000;
const FIRST_RETRY_MS = 50;
const LAST_RETRY_MS = 1_000;

/** Does what is due. It must be safe to call again after any failure. @returns the milliseconds until the next call */
export type Step = () => Promise<number>;

/** Creates loops that share one log, so that an outage is logged once, however many loops it affects. */
@Injectable()
export class BackgroundLoops {
  private readonly logger = new Logger('ClusterServices');
  private readonly failing = new Set<BackgroundLoop>();

  constructor(private readonly database: ServiceDatabase) {}

  create(step: Step): BackgroundLoop {
    const loop: BackgroundLoop = new BackgroundLoop({
      step: (signal) => this.database.bounded(step, signal),
      onFailure: (error) => {
        if (this.failing.size === 0) {
          this.logger.warn(`Background work is delayed, and is retried: ${describeFailure(error)}`);
        }
        this.failing.add(loop);
      },
      onSuccess: () => {
        if (this.failing.delete(loop) && this.failing.size === 0)
          this.logger.log('Background work has resumed');
      },
      onEnd: () => void this.failing.delete(loop),
    });
    return loop;
  }

  /** Retries `work` until it succeeds or `signal` aborts. Never rejects. */
  async untilDone(work: () => Promise<unknown>, signal: AbortSignal): Promise<void> {
    const done = new AbortController();
    const unlink = forwardAbort(done, signal);
    await this.create(async () => {
      await work();
      done.abort(null);
      return 0;
    }).run(done.signal);
    unlink();
  }
}

interface BackgroundLoopDeps {
  readonly step: (signal: AbortSignal) => Promise<number>;
  readonly onFailure: (error: unknown) => void;
  readonly onSuccess: () => void;
  readonly onEnd: () => void;
}

export class BackgroundLoop {
  private woken = new AbortController();
  private delayedWake: AbortController | undefined;

  constructor(private readonly deps: BackgroundLoopDeps) {}

  /** Runs the next step now, or right after the current one. Several calls cause one step. */
  wake(): void {
    this.woken.abort(null);
  }

  /** Like {@link wake}, but after `delayMs`. Does nothing more if a step begins earlier, or a wake is already delayed. */
  wakeAfter(delayMs: number): void {
    const { woken } = this;
    if (delayMs === 0) return this.wake();
    if (this.delayedWake === woken) return;
    this.delayedWake = woken;
    setTimeout(() => woken.abort(null), delayMs).unref();
  }

  /** Runs until `signal` aborts, which also interrupts the current step. Never rejects. */
  run(signal: AbortSignal): Promise<void> {
    return inRootContext(async () => {
      for (let retryMs = FIRST_RETRY_MS; !signal.aborted;) {
        this.woken = new AbortController();
        try {
          const delayMs = await this.deps.step(signal);
          this.deps.onSuccess();
          retryMs = FIRST_RETRY_MS;
          if (delayMs > 0) await pause(delayMs, signal, this.woken.signal);
          await nextTurn();
        } catch (error) {
          if (signal.aborted) break;
          this.deps.onFailure(error);
          await pause(retryMs, signal);
          retryMs = Math.min(2 * retryMs, LAST_RETRY_MS);
        }
      }
      this.deps.onEnd();
    });
  }
}

/** Like `Promise.all()`, but rejects only after all have settled, so that nothing overlaps the next step. */
export async function allOrFirstError<const Work extends readonly unknown[]>(
  work: Work,
): Promise<{ -readonly [Index in keyof Work]: Awaited<Work[Index]> }> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
