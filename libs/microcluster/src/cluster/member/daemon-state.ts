/**
 * The daemon's current lifecycle state. It is a separate provider, so that the daemon's own dependencies can read it.
 */
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import {
  databaseStatus,
  nextState,
  type DatabaseStatus,
  type LifecycleEvent,
  type LifecycleState,
} from './lifecycle.js';

/** Follows the state machine of {@link nextState}. */
export class DaemonState {
  private current: LifecycleState = { name: 'starting' };
  private readonly listeners = new Set<(state: LifecycleState) => void>();

  constructor(private readonly logger: Pick<EventLogger, 'log'>) {}

  get name(): LifecycleState['name'] {
    return this.current.name;
  }

  /** Whether the member's files may be written. A file that is written during or after a wipe would remain. */
  get hasMemberState(): boolean {
    return this.name !== 'not-initialised' && this.name !== 'resetting';
  }

  databaseStatus(): DatabaseStatus {
    return databaseStatus(this.current);
  }

  /** Whether `event` would be accepted now. */
  accepts(event: LifecycleEvent): boolean {
    return nextState(this.current, event) !== undefined;
  }

  /** Applies a lifecycle event. @throws MicroclusterError 503 if the current state does not accept it */
  transition(event: LifecycleEvent): void {
    const next = nextState(this.current, event);
    if (next === undefined) {
      const { text, reason } = this.databaseStatus();
      throw new MicroclusterError('UNAVAILABLE', { reason: text }, { reason });
    }
    const blockedBy = next.name === 'waiting' ? { blockedBy: next.blockedBy } : {};
    this.logger.log({ event: 'life-cycle', from: this.current.name, to: next.name, ...blockedBy });
    this.current = next;
    for (const listener of this.listeners) listener(next);
  }

  /** Calls `listener` with the current state, and after each transition. */
  onTransition(listener: (state: LifecycleState) => void): void {
    this.listeners.add(listener);
    listener(this.current);
  }
}
