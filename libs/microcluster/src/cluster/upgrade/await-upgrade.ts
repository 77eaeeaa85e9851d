/**
 * The upgrade protocol at startup: compare releases, wait for members that are behind, migrate, and compare again
 * (protocol.md, "Schema versions").
 */
import type { UpgradePhase } from '../../database/migrations/apply/check-versions.js';
import type { UpgradeNotices } from './upgrade-notices.js';

/** A waiting member checks again after this many milliseconds, even without a notice. */
export const RECHECK_MS = 30_000;

/** The protocol's database operations. */
export interface UpgradeSteps {
  /**
   * Stores this member's release and compares it with all others, in one transaction.
   *
   * @returns the names of the members that must be upgraded first; empty if this member may proceed
   * @throws if this member is behind. It must not store its release then, or the others would wait for it.
   */
  compare(phase: UpgradePhase): Promise<readonly string[]>;
  /**
   * Applies the migrations that this member needs in order to serve.
   *
   * @returns `false` if a member has returned to an older release since the comparison
   */
  update(): Promise<boolean>;
}

/**
 * Resolves when the database has a schema that this release supports, and no member blocks the release.
 *
 * @param waiting called after each check with the names of the members that are behind
 * @throws any error of `steps`, or the reason of `signal`
 */
export async function awaitUpgrade(
  steps: UpgradeSteps,
  notices: UpgradeNotices,
  signal: AbortSignal,
  waiting: (blockedBy: readonly string[]) => void,
): Promise<void> {
  do {
    await waitForAllMembers('schema');
  } while (!(await steps.update()));
  await waitForAllMembers('extensions');

  async function waitForAllMembers(phase: UpgradePhase): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      // Read the count first: a notice during the comparison may report a change that the comparison missed.
      const { count } = notices;
      const blockedBy = await steps.compare(phase);
      if (blockedBy.length === 0) return;
      waiting(blockedBy);
      await notices.wait(count, RECHECK_MS, signal);
    }
  }
}
