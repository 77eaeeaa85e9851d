/**
 * Checks that harmless faults cause no elections. A leader with a blocked application or a wrong clock causes at most
 * the one of its leadership transfer. CPU load, high latency and skewed clocks cause none.
 */
import { verdict, type Verdict } from './violation.js';

/** The elections between the start of some faults and the cluster's recovery. */
export interface ObservedElections {
  readonly faults: readonly string[];
  /** The increase of the Raft term. */
  readonly elections: number;
}

/** The maximum number of elections that each fault may cause on its own. */
const ALLOWED: Readonly<Record<string, number>> = {
  'stall-follower': 0,
  // The database process transfers leadership when its daemon stops responding.
  'stall-leader': 1,
  'busy-processors': 0,
  distance: 0,
  'skew-clocks': 0,
  // Together with the skew, the jump can make the leader's clock count as wrong.
  'jump-leader-clock': 1,
  // The witness takes over, and transfers leadership only after the partition.
  'partition-machines': 2,
};

/** Checks only faults that were injected alone. */
export function checkElections(steps: readonly ObservedElections[]): Verdict {
  return verdict(
    steps.flatMap(({ faults, elections }) => {
      const [fault = '', ...others] = faults;
      const allowed = ALLOWED[fault];
      if (others.length > 0 || allowed === undefined || elections <= allowed) return [];
      const what = `${fault} caused ${elections} elections instead of at most ${allowed}`;
      return [{ what, evidence: [] }];
    }),
  );
}
