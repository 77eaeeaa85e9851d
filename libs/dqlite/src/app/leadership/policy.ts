/** What the program around a `DqliteApp` contributes to the choice of the leader. */
import type { NodeInfo } from '../../values.js';

export interface LeadershipPolicy {
  /** Whether this member should not lead, for example because its disk is full. Called twice a second. */
  isUnfit(): boolean;
  /** The addresses of those `voters` that this member knows to be unfit. */
  unfitAmong(voters: readonly NodeInfo[]): readonly string[];
  /** Called when an automatic transfer has failed or was postponed. */
  onFailure(error: unknown): void;
  readonly preference?: LeaderPreference | undefined;
}

/** Prefers one of the fit voters. A transfer for this reason alone is optional, so it must not fail any request. */
export interface LeaderPreference {
  /** Whether this member claims the preference. It needs no request. */
  isOwn(): boolean;
  /** The address of the only one of `voters` that claims the preference now. Never rejects. */
  find(voters: readonly NodeInfo[], signal: AbortSignal): Promise<string | undefined>;
  /**
   * Runs `transfer` while no other member reads from the leader.
   *
   * @throws Error without running it, if it would interrupt a member's work
   */
  whileOthersPause(
    successor: string,
    transfer: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
}
