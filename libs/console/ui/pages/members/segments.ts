/** Summarizes a series of availability values, in which `null` is a gap. Pure. */

type Values = readonly (number | null)[];

/** The average of the known values, or `null` if there are none. */
export function averageOf(values: Values): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value) / known.length;
}

/** Splits the series into at most `count` segments, each with the index of its first value and its average. */
export function segmentsOf(
  values: Values,
  count: number,
): { readonly start: number; readonly value: number | null }[] {
  const size = Math.max(1, Math.ceil(values.length / count));
  return Array.from({ length: Math.ceil(values.length / size) }, (_, index) => ({
    start: index * size,
    value: averageOf(values.slice(index * size, (index + 1) * size)),
  }));
}

/** An outage, however short, never appears as 100%. */
export function formatAvailability(fraction: number | null): string {
  if (fraction === null) return 'No data';
  return `${fraction === 1 ? 100 : Math.min(99.99, Math.round(fraction * 10_000) / 100)}%`;
}
