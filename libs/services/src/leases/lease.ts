/** A lease that this process holds. */
import { clearTimeout, performance, setTimeout } from '@microcluster/nest/timers';
import { ServiceError } from '../common/service-error.js';

export class Lease {
  private readonly ended = new AbortController();
  private confirmedAt = 0;
  private timer: NodeJS.Timeout | undefined;

  /** @param sentAt the time before the statement that acquired the lease was sent */
  constructor(
    readonly key: string,
    readonly token: number,
    readonly ttlMs: number,
    sentAt: number,
  ) {
    this.confirm(sentAt);
  }

  /** Aborts when the lease is lost or released. */
  get signal(): AbortSignal {
    return this.ended.signal;
  }

  /** The time of the next renewal, on the monotonic clock. */
  get renewAt(): number {
    return this.confirmedAt + this.ttlMs / 3;
  }

  /** Checks the clock too, because the timer is late in a process that was frozen. */
  get isHeld(): boolean {
    if (performance.now() >= this.confirmedAt + this.ttlMs) this.expire();
    return !this.signal.aborted;
  }

  /** Extends the lease. @param sentAt the time before the successful renewal was sent */
  confirm(sentAt: number): void {
    if (this.signal.aborted) return;
    this.confirmedAt = sentAt;
    clearTimeout(this.timer);
    this.timer = setTimeout(
      () => this.expire(),
      Math.max(0, sentAt + this.ttlMs - performance.now()),
    ).unref();
  }

  /** @param why completes the sentence "The lease ..." */
  end(why: string): void {
    if (this.signal.aborted) return;
    clearTimeout(this.timer);
    this.ended.abort(new ServiceError('LEASE_LOST', `The lease "${this.key}" ${why}`));
  }

  private expire(): void {
    this.end(`could not be renewed within ${this.ttlMs} ms, so another member may have taken over`);
  }
}
