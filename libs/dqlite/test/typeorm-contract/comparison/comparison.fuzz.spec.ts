/**
 * Contract: an application observes the same on our data source as on TypeORM's better-sqlite3 driver, and its queries
 * visit about as many rows. `differences.fixture.ts` lists the exceptions.
 *
 * `FUZZ_RUNS` and `FUZZ_SEED` select more scenarios, or other ones (see `../../fuzz/setup.fixture.ts`).
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { casesOf } from '../../fuzz/cases.fixture.js';
import { databasesOn, ENGINES } from '../engines.fixture.js';
import { compare, Coverage, type Open } from './compare.fixture.js';
import { SCENARIOS } from './scenarios.fixture.js';

const CASES = casesOf(0.15);
/** A scenario takes about a second on an idle machine. */
const OPTIONS = { timeout: CASES.numRuns * 20_000 };

describe('the data source', () => {
  const engines = Object.fromEntries(
    ENGINES.map((engine): [string, Open] => {
      const databases = databasesOn(engine);
      return [engine.name, (entities) => databases.open({ entities })];
    }),
  );

  it(
    'equals TypeORM on better-sqlite3 for generated schemas, extensions and operations',
    OPTIONS,
    async () => {
      const coverage = new Coverage();

      await fc.assert(
        fc.property(SCENARIOS, (scenario) => compare(scenario, engines, coverage)),
        CASES,
      );

      expect(coverage.errors).toBeLessThan(coverage.calls / 4);
      expect(coverage.searches).toBeGreaterThan(coverage.calls / 10);
    },
  );
});
