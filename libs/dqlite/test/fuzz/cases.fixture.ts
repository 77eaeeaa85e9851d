/** Reduces the number of cases for a property whose cases are slow. */
import * as fc from 'fast-check';

/** @param share the fraction of the cases that `setup.fixture.ts` sets. At least one case runs. */
export function casesOf(share: number): { readonly numRuns: number } {
  const { numRuns = 100 } = fc.readConfigureGlobal();
  return { numRuns: Math.max(1, Math.round(numRuns * share)) };
}
