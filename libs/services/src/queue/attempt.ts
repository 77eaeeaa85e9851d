import { performance } from '@microcluster/nest/timers';
import type { Lease } from '../leases/lease.js';
import type { ClaimedJob, Outcome } from './job-claims.js';
import { CANCELED, JobFailedError } from './job-handler.js';

/** One call of a handler, until it has returned and the database has its outcome. After a timeout, the outcome comes first. */
export class Attempt {
  readonly startedAt = performance.now();
  /** `interrupted` means that a shutdown or the loss of the lease has ended it. Such an attempt stores no outcome. */
  outcome: Outcome | 'interrupted' | undefined;
  isRecorded = false;
  isHandlerRunning = false;
  isCanceled = false;
  abortedAt: number | undefined;
  progress: string | null = null;
  storedProgress: string | null = null;
  /** The leases that count the handler toward the cluster's limits after its attempt has ended, by purpose. */
  readonly reservations = new Map<string, Lease>();
  private readonly controller = new AbortController();

  constructor(
    readonly job: ClaimedJob,
    readonly lease: Lease,
  ) {
    if (job.canceled) this.cancel();
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  abort(reason: unknown): void {
    this.abortedAt ??= performance.now();
    this.controller.abort(reason);
  }

  cancel(): void {
    if (this.isCanceled) return;
    this.isCanceled = true;
    this.abort(new JobFailedError(this.job.id, CANCELED, true));
  }
}
