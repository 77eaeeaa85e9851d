/** The loops that the background work of all services runs in. */
import { BackgroundLoop } from '@microcluster/nest/timers';
import { Injectable, Logger } from '@nestjs/common';
import { ServiceDatabase } from './service-database.js';
import { describeFailure } from './service-error.js';
import { forwardAbort } from './signals.js';

/** How often a loop checks the database if no message wakes it. This only matters after a lost message. */
export const POLL_INTERVAL_MS = 5_000;
const BACKOFF = { firstMs: 50, maxMs: 1_000 };

/** Does what is due. It must be safe to call again after any failure. @returns the milliseconds until the next call */
export type Step = () => Promise<number>;

/** Ignores wakes unless it is running, and can run again in the next session. */
export interface ServiceLoop extends Pick<BackgroundLoop, 'wake' | 'wakeAfter'> {
  /** Runs until `signal` aborts, which also interrupts the current step. Never rejects. */
  run(signal: AbortSignal): Promise<void>;
}

/** Creates loops that share one log, so that an outage is logged once, however many loops it affects. */
@Injectable()
export class BackgroundLoops {
  private readonly logger = new Logger('ClusterServices');
  private readonly failing = new Set<BackgroundLoop>();

  constructor(private readonly database: ServiceDatabase) {}

  create(step: Step): ServiceLoop {
    let current: BackgroundLoop | undefined;
    return {
      wake: () => current?.wake(),
      wakeAfter: (delayMs) => current?.wakeAfter(delayMs),
      run: async (signal) => {
        const loop = (current = this.loopFor(step, signal));
        await loop.run(signal);
        this.failing.delete(loop);
      },
    };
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

  private loopFor(step: Step, signal: AbortSignal): BackgroundLoop {
    const loop: BackgroundLoop = new BackgroundLoop({
      coalesce: true,
      backoff: BACKOFF,
      round: async () => {
        const delayMs = await this.database.bounded(step, signal);
        if (this.failing.delete(loop) && this.failing.size === 0)
          this.logger.log('Background work has resumed');
        return delayMs > 0 ? Math.ceil(delayMs) : 0;
      },
      onError: (error) => {
        if (this.failing.size === 0) {
          this.logger.warn(`Background work is delayed, and is retried: ${describeFailure(error)}`);
        }
        this.failing.add(loop);
      },
    });
    return loop;
  }
}

/** Like `Promise.all()`, but rejects only after all have settled, so that nothing overlaps the next step. */
export async function allOrFirstError<const Work extends readonly unknown[]>(
  work: Work,
): Promise<{ -readonly [Index in keyof Work]: Awaited<Work[Index]> }> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
