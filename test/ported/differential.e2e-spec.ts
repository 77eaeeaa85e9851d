/**
 * With `portedFrom`, every call gives the result of the real database, except for the documented differences. For a
 * longer search, run `FUZZ_SEED=1 FUZZ_RUNS=8 npm test -- test/ported/differential`.
 */
import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Aspect, aspectsOf, CALLS } from './calls.fixture.js';
import { COLUMNS } from './columns.fixture.js';
import { comparisonsWith, show } from './comparison.fixture.js';
import { explain } from './differences.fixture.js';
import { type PlaceName, PLACES } from './places.fixture.js';
import { SERVERS_ARE_INSTALLED } from './servers.fixture.js';
import type { Call } from './tables.fixture.js';
import { LIMITS, LISTED_PATTERNS, PATTERNS, type Values } from './values.fixture.js';

/** The average number of cases for each pair of a column and a call. The seed decides which pairs are left out. */
const RUNS = Number(process.env['FUZZ_RUNS'] ?? 1) / 2;

/** With a common seed, all of these short runs would pick the same values. */
const seedFor = (name: string): number =>
  createHash('sha256').update(`${fc.readConfigureGlobal().seed} ${name}`).digest().readUInt32BE();

/** The aspects whose operands are not values of the column. */
const OPERANDS: Partial<Record<Aspect, fc.Arbitrary<unknown>>> = {
  patterns: PATTERNS,
  limits: LIMITS,
};

const ANY_PLACE = fc.constantFrom(...(Object.keys(PLACES) as PlaceName[]));

function anyOf({
  usual,
  unusual,
  random = fc.constantFrom(...usual),
}: Values): fc.Arbitrary<unknown> {
  return fc.oneof(
    { arbitrary: fc.constantFrom(...usual), weight: 4 },
    random,
    fc.constantFrom(...unusual),
  );
}

describe.skipIf(!SERVERS_ARE_INSTALLED).each([
  ['postgres', 'UTC'],
  ['mysql', 'UTC'],
  ['postgres', 'America/New_York'],
  ['mysql', 'Asia/Kolkata'],
] as const)('ported from %s, in %s', (server, zone) => {
  const open = comparisonsWith(server, zone);
  const columns = COLUMNS[server].filter(({ traits }) => zone === 'UTC' || traits.includes('time'));

  it.each(columns.map((it) => [show(it.options), it] as const))('%s', async (title, column) => {
    const { usual, unusual, random } = column.values;
    const aspects = aspectsOf(column, server);
    await using comparison = await open(column.options, aspects.includes('keys'));

    async function check(
      aspect: Aspect,
      [name, call]: [string, Call],
      rows: unknown[],
      given: unknown[],
      place: PlaceName = 'column',
    ): Promise<void> {
      const operands = given.slice(0, call.length - 1);
      const isUnusual = !OPERANDS[aspect] && operands.some((it) => unusual.includes(it));
      const step = { name, aspect, call, operands, place, isUnusual };
      const mismatches = await comparison.run(rows, step);
      expect(mismatches.filter((it) => explain(it) === undefined).map(show)).toEqual([]);
    }

    const stored: unknown[] = [null];
    for (const value of [...usual, ...(random ? await fc.sample(random, { numRuns: 5 }) : [])]) {
      if (await comparison.stores(value)) stored.push(value);
    }
    expect(stored.length).toBeGreaterThan(2);

    // Every listed value is stored and compared, whatever the seed.
    for (const value of [...usual, ...unusual]) {
      if (!stored.includes(value))
        await check('storage', ['insert', CALLS.storage.insert], [], [value]);
    }
    for (const value of aspects.includes('equality') ? [...usual, ...unusual] : []) {
      await check('equality', ['find', CALLS.equality.find], stored, [value]);
    }
    for (const pattern of aspects.includes('patterns') ? LISTED_PATTERNS : []) {
      await check('patterns', ['like', CALLS.patterns.like], stored, [pattern]);
    }

    const someRows = fc.array(fc.constantFrom(null, ...stored), { minLength: 1, maxLength: 10 });
    for (const aspect of aspects) {
      // The limits of a type would dominate every total. Other calls mostly reuse the loaded rows, which is faster.
      const rows =
        aspect === 'arithmetic' || aspect === 'extremes'
          ? someRows
          : fc.oneof(someRows, { arbitrary: fc.constant(stored), weight: 7 });
      const operand = OPERANDS[aspect] ?? anyOf(column.values);
      for (const call of Object.entries<Call>(CALLS[aspect])) {
        const seed = seedFor(server + zone + title + call[0]);
        const numRuns = Math.floor(RUNS + seed / 2 ** 32);
        await fc.assert(
          fc.property(rows, fc.tuple(operand, operand), ANY_PLACE, (loaded, operands, place) =>
            check(aspect, call, loaded, operands, place),
          ),
          { numRuns, seed, plugins: [fc.unbiased()] },
        );
      }
    }
  });
});
