/** Maps each lifecycle state of the daemon to a notification for the service manager. */
import { databaseStatus, type LifecycleState } from '../../cluster/member/lifecycle.js';
import type { Notification } from './service-manager.js';

/** The inputs of {@link decideNotification}. */
export interface NotificationFacts {
  readonly state: LifecycleState;
  /** This member's name and address. */
  readonly name: string;
  readonly address: string;
  /** Why formation is not complete, if it is not. */
  readonly formation?: string | undefined;
  /** How long the startup and the shutdown may take, in milliseconds. */
  readonly startTimeoutMs: number;
  readonly stopTimeoutMs: number;
}

/**
 * A member that waits for other members to be upgraded counts as ready. Otherwise, a rolling upgrade would wait for
 * this member before it upgrades the members that this member is waiting for. The same applies to an overdue start,
 * which the service manager would otherwise kill.
 */
export function decideNotification(facts: NotificationFacts): Notification {
  const { state, name, address, formation } = facts;
  switch (state.name) {
    case 'not-initialised':
      return { status: formation ?? 'Not a member of a cluster yet; bootstrap it or join one' };
    case 'starting':
      return {
        status: `Starting: ${state.obstacle ?? 'connecting to the other members'}`,
        ...(state.isOverdue ? { ready: true } : { extendMs: facts.startTimeoutMs }),
      };
    case 'waiting':
      return { ready: true, status: databaseStatus(state).text };
    case 'ready':
      return { status: formation ?? `Member "${name}" of the cluster, at ${address}` };
    case 'resetting':
      return { status: 'Leaving the cluster' };
    case 'stopping':
      return { stopping: true, status: 'Stopping', extendMs: facts.stopTimeoutMs };
    case 'offline':
      return { status: 'Stopped' };
  }
}
