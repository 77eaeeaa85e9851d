/**
 * Properties are tried with the same cases each time, so that what fails in CI is what a change has done. `FUZZ_SEED` sets
 * others; with `MEMBERSHIP_RUNS`, for long searches, they differ from run to run.
 */
import fc from 'fast-check';

const { FUZZ_SEED, MEMBERSHIP_RUNS } = process.env;
const seed = FUZZ_SEED ?? (MEMBERSHIP_RUNS === undefined ? '20261127' : undefined);

// Files of the fuzz project may have run in the same process, with settings of their own.
fc.configureGlobal(seed === undefined ? {} : { seed: Number(seed) });
