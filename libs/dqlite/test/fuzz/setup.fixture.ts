/**
 * Sets the number of cases and the seed of the fuzz tests.
 *
 * - `FUZZ_RUNS` multiplies the number of cases. The default, 1, uses a fixed seed, so that a failure in CI is caused by
 *   a change and not by chance. Any other value uses a random seed.
 * - `FUZZ_SEED` and `FUZZ_PATH` reproduce a failure. A failing test prints both values.
 *
 * Add each failing input to the `examples` of its property, which run first.
 */
import * as fc from 'fast-check';

/** Cases per property: enough to detect a broken parser, and few enough to run on every change. */
const CASES = 200;

const { FUZZ_RUNS = '1', FUZZ_PATH } = process.env;
const seed = process.env['FUZZ_SEED'] ?? (FUZZ_RUNS === '1' ? '20261127' : undefined);

fc.configureGlobal({
  numRuns: CASES * Number(FUZZ_RUNS),
  ...(seed !== undefined && { seed: Number(seed) }),
  ...(FUZZ_PATH !== undefined && { path: FUZZ_PATH }),
});
