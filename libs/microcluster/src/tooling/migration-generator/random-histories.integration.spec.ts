/** Releases random edits, merges and withdrawn releases to a database with rows. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  COLUMNS,
  ReleaseHistory,
  type Edit,
  type Format,
  type Step,
} from './release-history.fixture.js';

const format = fc.constantFrom<Format>(
  'text',
  'text',
  'integer',
  'boolean',
  'simple-json',
  'simple-array',
  'text[]',
);
const edit: fc.Arbitrary<Edit> = fc.oneof(
  ...COLUMNS.map((name) =>
    fc.option(format, { nil: undefined, freq: 2 }).map((it) => ({ [name]: it })),
  ),
  { weight: 2, arbitrary: fc.integer({ min: 100, max: 999 }).map((limit) => ({ limit })) },
);
const step = fc.record<Step>({
  kind: fc.constantFrom('edit', 'rename', 'merge', 'merge', 'withdraw'),
  ours: edit,
  theirs: fc.oneof({ weight: 3, arbitrary: edit }, fc.constant('trigger' as const)),
  isFromEarlierGenerator: fc.boolean(),
  sample: fc.nat(),
});

it('loses and changes no value without a message', async () => {
  const numRuns = 6 * Number(process.env['FUZZ_RUNS'] ?? 1);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 6, maxLength: 6 }), async (steps) => {
      using history = new ReleaseHistory();
      await history.start();
      for (const next of steps) await history.run(next);
      expect(history.faults).toEqual([]);
    }),
    { numRuns, endOnFailure: true },
  );
});
