/** The results of a checker. */

/** A violated guarantee. */
export interface Violation {
  /** Describes the violation. */
  readonly what: string;
  /** The operations or observations that prove it, one per line. */
  readonly evidence: readonly string[];
}

/** A checker's result for one history. */
export interface Verdict {
  readonly violations: readonly Violation[];
  /** The names of the parts of the history that exceeded the search limit. */
  readonly undecided: readonly string[];
}

/** A verdict without anything undecided. */
export function verdict(violations: readonly Violation[]): Verdict {
  return { violations, undecided: [] };
}
