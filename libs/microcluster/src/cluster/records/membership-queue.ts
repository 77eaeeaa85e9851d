/** Runs one operation at a time, in arrival order. */
import { SerialQueue } from '../../async/serial-queue.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** Serializes membership changes on the leader. */
export class MembershipQueue {
  private readonly queue = new SerialQueue();

  /**
   * @param capacity how many operations may wait in addition to the running one. Further ones are rejected with
   * `BUSY_MEMBERSHIP` (503), so that clients retry instead of piling up.
   */
  constructor(private readonly capacity: number) {}

  /**
   * Runs `operation` once all earlier ones have settled.
   *
   * @param signal aborts the wait immediately, but does not abort an operation that has started
   * @throws MicroclusterError `BUSY_MEMBERSHIP` if the queue is full; the reason of `signal`, which also becomes a 503
   * if it is a timeout; any error of `operation`
   */
  async run<T>(operation: () => Promise<T>, signal: AbortSignal): Promise<T> {
    if (this.queue.size > this.capacity) throw new MicroclusterError('BUSY_MEMBERSHIP', {});
    return this.queue.run(operation, signal);
  }
}
