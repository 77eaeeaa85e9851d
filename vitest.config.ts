import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

const FUZZ_SPECS = 'libs/*/{src,test}/**/*.fuzz.spec.ts';
/** Tests that start real processes or clusters, and take seconds each. */
const INTEGRATION_SPECS =
  '{libs/*/src,libs/*/test,libs/engine,scripts,test/faults}/**/*.integration.spec.ts';
/** The main features on real daemons. These files start along with the unit tests. */
const TOUR_SPECS = 'test/tour/**/*.e2e-spec.ts';
/** Tests that need the whole machine. They run one at a time, after all others. */
const LONE_SPECS = 'test/**/*.alone.e2e-spec.ts';
/** A generous timeout for conditions that hold immediately on an idle machine. It only delays failures. */
const WAIT_TIMEOUT_MS = 60_000;
const AFTER_UNIT_TESTS = { sequence: { groupOrder: 1 } };
const FUZZ_RUNS = Number(process.env['FUZZ_RUNS'] ?? 1);
/** The packages ignore fake timers (libs/dqlite/src/timers.ts). Our unit tests use them to drive the code under test. */
const FAKEABLE_CLOCK = [
  { find: '@microcluster/dqlite/internal/timers', replacement: dqliteSource('timers.ts') },
  {
    find: '@microcluster/dqlite/internal/background-loop',
    replacement: dqliteSource('background-loop.ts'),
  },
  { find: './system-clock.js', replacement: dqliteSource('system-clock.fixture.ts') },
];

function dqliteSource(file: string): string {
  return fileURLToPath(new URL(`libs/dqlite/src/${file}`, import.meta.url));
}

export default defineConfig({
  // Specs are in no library's tsconfig, so Vite needs the decorator settings here.
  oxc: { decorator: { legacy: true, emitDecoratorMetadata: true } },
  test: {
    pool: 'forks',
    // Tests often wait for the disk, elections and heartbeats, which leaves CPU time for one more worker.
    maxWorkers: availableParallelism() + 1,
    // Let Node load our compiled packages, once per process, as it does for users.
    server: { deps: { external: [/\/node_modules\//, /\/libs\/[^/]+\/dist\//] } },
    expect: { poll: { timeout: WAIT_TIMEOUT_MS } },
    // The daemons of tests inherit it. Small disks are on a tmpfs, and so is the temporary folder of some systems.
    env: { STATE_DIR_ALLOW_TMPFS: '1', MICROCLUSTER_BACKUP_AUTOMATIC: '0' },
    setupFiles: ['test/support/claim-worker-number.ts', 'libs/dqlite/test/fuzz/seed.fixture.ts'],
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          alias: FAKEABLE_CLOCK,
          include: [
            'libs/*/{src,test}/**/*.spec.ts',
            'libs/console/ui/**/*.spec.ts',
            'libs/engine/**/*.spec.ts',
            'src/**/*.spec.ts',
            'scripts/**/*.spec.ts',
            'test/faults/**/*.spec.ts',
          ],
          exclude: [FUZZ_SPECS, INTEGRATION_SPECS, '**/node_modules/**'],
          // Test files share a process and its modules, so each must restore any global state.
          isolate: false,
          setupFiles: ['test/support/cancel-timers.ts'],
          testTimeout: 3 * WAIT_TIMEOUT_MS,
          hookTimeout: 3 * WAIT_TIMEOUT_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'fuzz',
          include: [FUZZ_SPECS],
          isolate: false,
          setupFiles: ['libs/dqlite/test/fuzz/setup.fixture.ts'],
          // The timeout grows with the number of cases.
          testTimeout: 3 * WAIT_TIMEOUT_MS * FUZZ_RUNS,
          hookTimeout: 3 * WAIT_TIMEOUT_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'integration',
          include: [INTEGRATION_SPECS],
          ...AFTER_UNIT_TESTS,
          testTimeout: 6 * WAIT_TIMEOUT_MS,
          hookTimeout: 6 * WAIT_TIMEOUT_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'tour',
          include: [TOUR_SPECS],
          testTimeout: 6 * WAIT_TIMEOUT_MS,
          hookTimeout: 6 * WAIT_TIMEOUT_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'e2e',
          include: ['test/**/*.e2e-spec.ts'],
          exclude: [TOUR_SPECS, LONE_SPECS],
          ...AFTER_UNIT_TESTS,
          testTimeout: 6 * WAIT_TIMEOUT_MS,
          hookTimeout: 6 * WAIT_TIMEOUT_MS,
        },
      },
      {
        extends: true,
        test: {
          name: 'alone',
          include: [LONE_SPECS],
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
          testTimeout: 6 * WAIT_TIMEOUT_MS,
          hookTimeout: 6 * WAIT_TIMEOUT_MS,
        },
      },
    ],
  },
});
