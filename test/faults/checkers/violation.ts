/** The results of a checker. */

/** A violated guarantee. */
export interface Violation {
  /** Describes the violation. */
  readonly what: string;
  /** The operations or observations that prove it, one per line. */
  readonly evidence: readonly string[];
}

/** Counts by label. They show how much a history without violations has tested. */
export type Figures = Readonly<Record<string, number>>;

/** A checker's result for one history. */
export interface Verdict {
  readonly violations: readonly Violation[];
  /** The parts of the history that exceeded the search limit, or the reasons why it could not be checked. */
  readonly undecided: readonly string[];
  readonly figures?: Figures;
}

/** A verdict without anything undecided. */
export function verdict(violations: readonly Violation[], figures?: Figures): Verdict {
  return { violations, undecided: [], ...(figures && { figures }) };
}
