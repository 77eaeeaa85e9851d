/** The schedule of faults. It depends only on the seed, so a run can be reproduced. */
import type { Random } from '../random.js';

/** One step of a schedule: one or two simultaneous faults. */
export interface FaultStep {
  readonly faults: readonly string[];
  /** How long the faults last after they take effect. */
  readonly durationMs: number;
  /** How long the cluster runs without faults afterwards. */
  readonly pauseMs: number;
  /** Whether the doctor is checked while the faults last. That may kill a voter. */
  readonly checksDoctor?: boolean;
  /** Seeds the faults' own random choices. */
  readonly seed: number;
}

const SHARE_OF_PAIRS = 0.3;
const DURATION_MS = { least: 2_000, most: 12_000 };
const PAUSE_MS = { least: 1_000, most: 5_000 };
const MAX_SEED = 2 ** 31;

/**
 * An endless schedule that uses every fault before it repeats one.
 *
 * @param names the faults to choose from, in an order that is stable between runs
 * @param last the faults that begin after the other one of their pair
 */
export function* schedule(
  random: Random,
  names: readonly string[],
  ...last: readonly string[]
): Generator<FaultStep, never> {
  let rest: string[] = [];
  const next = (): string => {
    if (rest.length === 0) rest = random.shuffled(names);
    return rest.pop() ?? '';
  };
  for (;;) {
    const first = next();
    const isPair = random.fraction() < SHARE_OF_PAIRS;
    const faults = isPair ? [first, next()] : [first];
    yield {
      faults: last.includes(first) ? faults.toReversed() : faults,
      durationMs: random.integer(DURATION_MS.least, DURATION_MS.most),
      pauseMs: random.integer(PAUSE_MS.least, PAUSE_MS.most),
      seed: random.integer(0, MAX_SEED),
    };
  }
}
