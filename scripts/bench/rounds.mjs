/**
 * Alternates between cases, so that other load on the machine affects all of them equally, and aggregates the rounds.
 */

/**
 * @typedef {object} Case
 * @property {string} name
 * @property {string | undefined} comparedWith the name of the baseline case
 * @property {string} operation
 * @property {number} [workers] overrides the number of workers for this case
 * @property {() => Promise<object>} run measures once; returns figures, see statistics.mjs
 */

/**
 * Runs each case once in every round, in alternating order. The figures are medians over the rounds; the ratios are
 * medians of the rounds' ratios.
 *
 * @param {readonly Case[]} cases
 * @param {{workers?: number, rounds: number, log: (text: string) => void}} options
 */
export async function measureInRounds(cases, { workers, rounds, log }) {
  const measured = new Map(cases.map(({ name }) => [name, []]));
  for (let round = 0; round < rounds; round += 1) {
    for (const { name, operation, run, workers: own = workers } of round % 2 === 0
      ? cases
      : cases.toReversed()) {
      const figures = await run();
      measured.get(name).push(figures);
      const { perSecond, p50, failed } = figures;
      log(
        `${operation}, ${own} workers, round ${round + 1}: ${name} ${perSecond.toFixed(0)}/s, ` +
          `p50 ${p50.toFixed(2)} ms, ${failed} failed`,
      );
    }
  }
  return cases.map(({ name, operation, comparedWith, workers: count = workers }) => {
    const own = measured.get(name);
    const base = measured.get(comparedWith);
    const ratios = base === undefined ? undefined : ratiosOf(own, base, comparedWith);
    return { name, workers: count, operation, figures: condensed(own), ratios, rounds: own };
  });
}

/** Compares the figures of each round with those of the baseline case `comparedWith`. */
export function ratiosOf(own, base, comparedWith) {
  return {
    comparedWith,
    perSecond: ratio(own, base, 'perSecond'),
    p50: ratio(own, base, 'p50'),
    p99: ratio(own, base, 'p99'),
    cpuMicros: ratio(own, base, 'cpuMicros'),
  };
}

function condensed(rounds) {
  const of = (key) => median(rounds.map((figures) => figures[key]));
  const sum = (key) => rounds.reduce((total, figures) => total + figures[key], 0);
  return {
    operations: sum('operations'),
    failed: sum('failed'),
    perSecond: of('perSecond'),
    p50: of('p50'),
    p99: of('p99'),
    max: Math.max(...rounds.map(({ max }) => max)),
    cpuMicros: of('cpuMicros'),
    memoryMiB: of('memoryMiB'),
    readsPerSecond: of('readsPerSecond'),
  };
}

function ratio(own, base, key) {
  const ratios = own.map((figures, round) => figures[key] / base[round][key]);
  return median(ratios.filter((value) => !Number.isNaN(value)));
}

export function median(values) {
  const sorted = values.filter((value) => value !== undefined).sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  if (sorted.length === 0) return undefined;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}
