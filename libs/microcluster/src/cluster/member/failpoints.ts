/** Lets a test interrupt an operation between two steps. Failpoints have no effect outside of tests. */

/** Each operation's failpoints, in the order in which it reaches them. */
export const FAILPOINTS_BY_OPERATION = {
  /** On the new member. */
  bootstrap: [
    'bootstrap:noted',
    'bootstrap:pre-init-hook-run',
    'bootstrap:prepared',
    'bootstrap:trust-stored',
    'bootstrap:certificate-stored',
    'bootstrap:listening',
    'bootstrap:database-opened',
    'bootstrap:schema-applied',
    'bootstrap:row-written',
    'bootstrap:hook-run',
    'bootstrap:note-removed',
    'bootstrap:completed',
  ],
  /** On the joiner. */
  join: [
    'join:noted',
    'join:pre-init-hook-run',
    'join:prepared',
    'join:admitted',
    'join:certificates-stored',
    'join:trust-stored',
    'join:listening',
    'join:database-opened',
    'join:schema-passed',
    'join:pre-join-hook-run',
    'join:announced',
    'join:introduced',
    'join:hook-run',
    'join:note-removed',
    'join:completed',
  ],
  /** On a member that is restarting. */
  restart: [
    'restart:identified',
    'restart:address-settled',
    'restart:listening',
    'restart:database-opened',
    'restart:row-found',
    'restart:schema-passed',
  ],
  /** On a member that restarts with another address, and from `checked` to `retired` on the leader. */
  move: [
    'move:requested',
    'move:checked',
    'move:vacated',
    'move:recorded',
    'move:added',
    'move:retired',
    'move:accepted',
    'move:switched',
    'move:announced',
  ],
  /** A join, on the leader. */
  admission: ['admission:checked', 'admission:row-written', 'admission:trust-stored'],
  /** On the leader. */
  removal: [
    'removal:reach',
    'removal:pre-remove-hook',
    'removal:row',
    'removal:dqlite',
    'removal:truststore',
    'removal:reset',
    'removal:post-remove-hook',
    'removal:record',
  ],
  /** On a member that was removed, or is rolling back its bootstrap or join. */
  reset: ['reset:begun', 'reset:closed', 'reset:wiped', 'reset:trust-emptied', 'reset:completed'],
  /** On the member that coordinates a cluster-wide certificate rotation. */
  rotation: [
    'rotation:announced-here',
    'rotation:announced',
    'rotation:previous-stored',
    'rotation:pair-stored',
    'rotation:replaced-here',
    'rotation:completed',
  ],
  /**
   * On a member that rotates its own certificate. A start that completes the rotation also reaches `pair-stored` and
   * `pair-forgotten`.
   */
  identity: [
    'identity:announced',
    'identity:pair-kept',
    'identity:row-written',
    'identity:pair-stored',
    'identity:pair-forgotten',
    'identity:completed',
  ],
  /** On a member whose additional servers are being reconfigured. */
  configuration: [
    'configuration:listening',
    'configuration:stored',
    'configuration:applied',
    'configuration:completed',
  ],
} as const;

/** The name of a failpoint: the operation, and the step that has just finished. */
export type Failpoint =
  (typeof FAILPOINTS_BY_OPERATION)[keyof typeof FAILPOINTS_BY_OPERATION][number];

/** All failpoints. */
export const FAILPOINTS: readonly Failpoint[] = Object.values(FAILPOINTS_BY_OPERATION).flat();

/** What a test does at each failpoint: nothing, reject, wait, or kill the process. */
export type FailpointAction = (point: Failpoint) => Promise<void> | void;

/**
 * The injection token of the action. The framework has no provider for it. Only `@microcluster/nest/testing-seam`
 * exports it, which applications do not use.
 */
export const FAILPOINT_ACTION = Symbol('@microcluster/nest: failpoint action');

/** The failpoints of one daemon. */
export class Failpoints {
  constructor(private readonly action?: FailpointAction) {}

  /**
   * Call this after each step of an operation.
   *
   * @throws the error that a test injects
   */
  async reach(point: Failpoint): Promise<void> {
    await this.action?.(point);
  }
}
