/**
 * Gives property tests a fixed seed, so that a failure in CI is caused by a change and not by chance. `FUZZ_SEED` sets
 * another seed. A long search with `MEMBERSHIP_RUNS` uses a random seed.
 */
import * as fc from 'fast-check';

const { FUZZ_SEED, MEMBERSHIP_RUNS } = process.env;
const seed = FUZZ_SEED ?? (MEMBERSHIP_RUNS === undefined ? '20261127' : undefined);

// Resets the settings of any fuzz tests that ran in the same process.
fc.configureGlobal(seed === undefined ? {} : { seed: Number(seed) });
