import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

const FUZZ_SPECS = 'libs/*/{src,test}/**/*.fuzz.spec.ts';
/** Tests that take seconds each, since they start real processes or clusters and kill or cut them off. */
const INTEGRATION_SPECS = '{libs/*/src,libs/*/test,scripts,test/faults}/**/*.integration.spec.ts';
/** One way through every capability on real daemons: what `npm test` runs beside the unit tests. */
const TOUR_SPECS = 'test/tour/**/*.e2e-spec.ts';
/** Tests that need the machine for themselves: they run after all others, one by one. */
const LONE_SPECS = 'test/**/*.alone.e2e-spec.ts';
/** How long something is waited for that comes at once where nothing else runs; it only delays a failure. */
const PATIENCE_MS = 60_000;
/** Clusters wait for elections and heartbeats some of the time, which is enough for one more. */
const OF_CLUSTERS = { maxWorkers: availableParallelism() + 1, sequence: { groupOrder: 1 } };
const FUZZ_RUNS = Number(process.env['FUZZ_RUNS'] ?? 1);
/** The packages ignore fake timers (libs/dqlite/src/timers.ts). Our unit tests use them to drive the code under test. */
const FAKEABLE_CLOCK = [
  { find: '@microcluster/dqlite/timers', replacement: dqliteSource('timers.ts') },
  { find: './system-clock.js', replacement: dqliteSource('system-clock.fixture.ts') },
];

function dqliteSource(file: string): string {
  return fileURLToPath(new URL(`libs/dqlite/src/${file}`, import.meta.url));
}

export default defineConfig({
  // Specs belong to no tsconfig of a library, from which Vite would learn that decorators are Nest's.
  oxc: { decorator: { legacy: true, emitDecoratorMetadata: true } },
  test: {
    pool: 'forks',
    // The default is one less than there are processors, of which small machines have two.
    maxWorkers: '100%',
    // Our compiled packages are loaded as users load them, once for each process.
    server: { deps: { external: [/\/node_modules\//, /\/libs\/[^/]+\/dist\//] } },
    expect: { poll: { timeout: PATIENCE_MS } },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          alias: FAKEABLE_CLOCK,
          include: [
            'libs/*/{src,test}/**/*.spec.ts',
            'src/**/*.spec.ts',
            'scripts/**/*.spec.ts',
            'test/faults/**/*.spec.ts',
          ],
          exclude: [FUZZ_SPECS, INTEGRATION_SPECS],
          setupFiles: ['libs/dqlite/test/fuzz/seed.fixture.ts'],
          // Files share their process and what it has loaded: a spec leaves both as it found them.
          isolate: false,
          testTimeout: 3 * PATIENCE_MS,
          hookTimeout: 3 * PATIENCE_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'fuzz',
          include: [FUZZ_SPECS],
          isolate: false,
          setupFiles: ['libs/dqlite/test/fuzz/setup.fixture.ts'],
          // As many times as many cases take as many times as long.
          testTimeout: 3 * PATIENCE_MS * FUZZ_RUNS,
          hookTimeout: 3 * PATIENCE_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'integration',
          include: [INTEGRATION_SPECS],
          ...OF_CLUSTERS,
          testTimeout: 6 * PATIENCE_MS,
          hookTimeout: 6 * PATIENCE_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'tour',
          include: [TOUR_SPECS],
          testTimeout: 6 * PATIENCE_MS,
          hookTimeout: 6 * PATIENCE_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'e2e',
          include: ['test/**/*.e2e-spec.ts'],
          exclude: [TOUR_SPECS, LONE_SPECS],
          ...OF_CLUSTERS,
          testTimeout: 6 * PATIENCE_MS,
          hookTimeout: 6 * PATIENCE_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'alone',
          include: [LONE_SPECS],
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
          testTimeout: 6 * PATIENCE_MS,
          hookTimeout: 6 * PATIENCE_MS,
        },
      },
    ],
  },
});
