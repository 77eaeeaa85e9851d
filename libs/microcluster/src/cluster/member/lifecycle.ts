/**
 * The daemon's lifecycle as a pure state machine, without I/O or a clock.
 *
 * `not-initialised` --bootstrap/join--> `starting` --> (`waiting` -->) `ready` --> `stopping` --> `offline`
 *
 * A reset leads back to `not-initialised`. A process begins in `starting`, because until it has inspected its state
 * directory it may be a member, which a bootstrap or join would destroy.
 */
import type { ErrorReason } from '../../errors/reasons.js';

/** The lifecycle state of a daemon. */
export type LifecycleState =
  | { readonly name: 'not-initialised' }
  | {
      readonly name: 'starting';
      /** Why the start cannot continue yet. */
      readonly obstacle?: string;
      /** The obstacle and its remedy, for a customer who has only the console. */
      readonly notice?: string;
      /** Set if the start has exceeded its timeout, and waits for other members without one. */
      readonly isOverdue?: true;
      /** Set while the hooks of a bootstrap, a join or its rollback can use the database. */
      readonly isOpenToHooks?: true;
      /** Set if a recovery has declared this member lost. The start then never continues. */
      readonly isDeclaredLost?: true;
    }
  | {
      readonly name: 'waiting';
      readonly blockedBy: readonly string[];
      /** Why the migrations cannot be applied. Set if the member is waiting for that reason rather than for a peer. */
      readonly failure?: string;
    }
  | { readonly name: 'ready' }
  | { readonly name: 'resetting' }
  | { readonly name: 'stopping' }
  | { readonly name: 'offline' };

/** The events that change the state. */
export type LifecycleEvent =
  /** A bootstrap or a join. */
  | { readonly type: 'start' }
  /** The start found no member in the state directory. */
  | { readonly type: 'uninitialised' }
  /** The start cannot continue yet, or, without an obstacle, continues. */
  | {
      readonly type: 'delay';
      readonly obstacle: string | undefined;
      readonly notice?: string | undefined;
      readonly isOverdue?: true;
    }
  /** The database waits until the named members are upgraded, or until failed migrations can be applied. */
  | { readonly type: 'wait'; readonly blockedBy: readonly string[]; readonly failure?: string }
  /** A bootstrap or join has opened the database with this release's schema, and continues with its hooks. */
  | { readonly type: 'opened-to-hooks' }
  | { readonly type: 'opened' }
  /** The member has learned that a recovery has declared it lost. */
  | { readonly type: 'lost' }
  /** The member's state is being wiped, after a removal or to roll back a failed bootstrap or join. */
  | { readonly type: 'reset' }
  | { readonly type: 'wiped' }
  | { readonly type: 'stop' }
  | { readonly type: 'stopped' };

type Transitions = {
  readonly [Event in LifecycleEvent['type']]: readonly LifecycleState['name'][];
};

const DECLARED_LOST: LifecycleState = {
  name: 'starting',
  obstacle:
    'a recovery has continued the cluster without this member, which has stopped serving and keeps its data; run "microctl doctor"',
  notice:
    'This machine has stopped, because its cluster was recovered without it. It keeps its data. Use the other machines.',
  isOverdue: true,
  isDeclaredLost: true,
};

/** The states in which each event is accepted. */
const accepted: Transitions = {
  start: ['not-initialised'],
  uninitialised: ['starting'],
  delay: ['starting', 'waiting'],
  wait: ['starting', 'waiting'],
  'opened-to-hooks': ['starting', 'waiting'],
  opened: ['starting', 'waiting'],
  lost: ['starting', 'waiting', 'ready'],
  reset: ['starting', 'waiting', 'ready'],
  wiped: ['resetting'],
  stop: ['not-initialised', 'starting', 'waiting', 'ready', 'resetting', 'stopping'],
  stopped: ['stopping'],
};

/**
 * Returns the state that follows `event`, or `undefined` if `state` does not accept it. That happens if two operations
 * overlap, or if one comes too late.
 */
export function nextState(
  state: LifecycleState,
  event: LifecycleEvent,
): LifecycleState | undefined {
  if (!accepted[event.type].includes(state.name)) {
    return undefined;
  }
  // A step that was running when the member stopped may still report its progress.
  if (state === DECLARED_LOST && event.type !== 'stop' && event.type !== 'reset') return state;
  switch (event.type) {
    case 'start':
      return { name: 'starting' };
    case 'uninitialised':
      return { name: 'not-initialised' };
    case 'delay':
      return {
        name: 'starting',
        ...(event.obstacle !== undefined && { obstacle: event.obstacle }),
        ...(event.notice !== undefined && { notice: event.notice }),
        ...(event.isOverdue && { isOverdue: true }),
      };
    case 'wait':
      return {
        name: 'waiting',
        blockedBy: event.blockedBy,
        ...(event.failure !== undefined && { failure: event.failure }),
      };
    case 'opened-to-hooks':
      return { name: 'starting', isOpenToHooks: true };
    case 'opened':
      return { name: 'ready' };
    case 'lost':
      return DECLARED_LOST;
    case 'reset':
      return { name: 'resetting' };
    case 'wiped':
      return { name: 'not-initialised' };
    case 'stop':
      return { name: 'stopping' };
    case 'stopped':
      return { name: 'offline' };
  }
}

/** The database status that belongs to a state (protocol.md, "Database states"). */
export interface DatabaseStatus {
  /** Whether requests may use the database. */
  readonly open: boolean;
  /** Whether the framework's transactions may run. They also run while the member waits for an upgrade. */
  readonly transactions: boolean;
  /** Set while only hooks and the framework's tables may use the database. */
  readonly isOpenToHooks?: true;
  /** Set if the member has stopped serving, because a recovery has declared it lost. */
  readonly isDeclaredLost?: true;
  /** The message of a 503 response. */
  readonly text: string;
  readonly reason?: ErrorReason;
  /** The members whose upgrade this member is waiting for. */
  readonly blockedBy?: readonly string[];
  /** Set while the member waits because its migrations cannot be applied. */
  readonly hasFailedUpdate?: true;
}

/** Translates a state into the status that the API reports. */
export function databaseStatus(state: LifecycleState): DatabaseStatus {
  switch (state.name) {
    case 'not-initialised':
      return {
        open: false,
        transactions: false,
        reason: 'NOT_IN_CLUSTER',
        text: 'Database is not yet initialized',
      };
    case 'starting':
      return {
        open: false,
        transactions: false,
        ...(state.isOpenToHooks && { isOpenToHooks: true }),
        ...(state.isDeclaredLost && { isDeclaredLost: true }),
        reason: 'DATABASE_STARTING',
        text: `Database is still starting${state.obstacle === undefined ? '' : `: ${state.obstacle}`}`,
      };
    case 'waiting':
      return {
        open: false,
        transactions: true,
        reason: 'UPGRADE_IN_PROGRESS',
        blockedBy: state.blockedBy,
        ...(state.failure !== undefined && { hasFailedUpdate: true }),
        text: `Database is waiting for an upgrade: ${state.failure ?? `${state.blockedBy.length} cluster members have not yet received the update`}`,
      };
    case 'ready':
      return { open: true, transactions: true, text: 'Database is online' };
    case 'resetting':
    case 'stopping':
    case 'offline':
      return { open: false, transactions: false, text: 'Database is offline' };
  }
}
