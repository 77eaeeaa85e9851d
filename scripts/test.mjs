/**
 * Runs the setup, the build and the tests.
 *
 *   npm test            the unit tests, and a tour of every feature on real daemons
 *   npm run test:all    all tests
 *   npm test -- ARGS    passes the arguments to Vitest, for example: --project e2e test/cli
 */
import { spawn } from 'node:child_process';
import { build } from './build.mjs';
import { root, setUp } from './setup.mjs';
import { QUICK, SLOW } from './test-projects.mjs';

const named = (projects) => projects.map((name) => `--project=${name}`);
/** The Vitest arguments for each of this script's own flags. */
const CHOICES = { '--all': [], '--quick': named(QUICK), '--rest': named(SLOW) };

const [first = '--quick', ...others] = process.argv.slice(2);
const args = first in CHOICES ? [...CHOICES[first], ...others] : [first, ...others];
const log = (text) => console.log(text.replaceAll(/^/gm, '[setup] '));

try {
  await setUp({ log });
  await build({ log, tests: true });
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exit(1);
}

const vitest = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...args], {
  cwd: root,
  stdio: 'inherit',
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => vitest.kill(signal));
vitest.once('close', (code, signal) => {
  process.exitCode = code ?? (signal ? 1 : 0);
});
