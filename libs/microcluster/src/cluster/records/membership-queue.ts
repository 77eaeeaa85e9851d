/** Runs one operation at a time, in arrival order. */
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** A place in the queue. */
interface Place {
  /** Resolves when all earlier operations have left the queue. */
  readonly turn: Promise<void>;
  /** Leaves the queue, before or after the turn has come. */
  readonly leave: () => void;
}

/** Serializes membership changes on the leader. */
export class MembershipQueue {
  private tail: Promise<void> = Promise.resolve();
  /** The number of waiting and running operations. */
  private present = 0;

  /**
   * @param limit how many operations may wait in addition to the running one. Further ones are rejected with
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
    const { turn, leave } = this.enter();
    try {
      await untilAbort(turn, signal);
      signal.throwIfAborted();
      return await operation();
    } finally {
      leave();
    }
  }

  private enter(): Place {
    if (this.present > this.capacity) throw new MicroclusterError('BUSY_MEMBERSHIP', {});
    this.present += 1;
    const turn = this.tail;
    let resolveLeft = (): void => undefined;
    const left = new Promise<void>((resolve) => {
      resolveLeft = resolve;
    });
    // An operation that leaves early must not let its successor overtake the operations ahead of both.
    this.tail = turn.then(() => left);
    const leave = (): void => {
      this.present -= 1;
      resolveLeft();
    };
    return { turn, leave };
  }
}
