/** Order statistics of a few measurements. */

/**
 * @param share the fraction of values that are less than or equal to the result, from 0 to 1
 * @returns the nearest measured value, or undefined if there are no values
 */
export function percentile(values: readonly number[], share: number): number | undefined {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)];
}
