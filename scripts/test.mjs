/**
 * Runs the setup, the build and the tests.
 *
 *   npm test                        the group `quick`: fast unit tests, and a tour of a cluster of real daemons
 *   npm test -- --group core,http   the files of these groups, which `.ci/run --help` lists
 *   npm run test:all                all test files
 *   npm test -- test/cli            the files that Vitest selects; all other arguments go to Vitest too
 */
import { spawn } from 'node:child_process';
import { setUpAndBuild } from './build.mjs';
import { exitWithError } from './options.mjs';
import { isMacOs, root } from './setup.mjs';
import { filesOf } from './test-groups.mjs';

const log = (text) => console.log(text.replaceAll(/^/gm, '[setup] '));

/** Replaces this script's own option, which must come first, with the files that it selects. */
async function vitestArguments(args) {
  const [first = '', ...others] = args;
  if (first === '--all') return others;
  if (/^--group(?:=|$)/.test(first)) {
    const names = first.split('=')[1] ?? others.shift() ?? '';
    return [...filesOf(names.split(',')), ...others];
  }
  return (await selectsFiles(args)) ? args : [...filesOf(['quick']), ...args];
}

async function selectsFiles(args) {
  if (args.length === 0) return false;
  // Imported here because this script is loaded before the packages are installed.
  const { parseCLI } = await import('vitest/node');
  const { filter, options } = parseCLI(['vitest', 'run', ...args]);
  return filter.length > 0 || options.project !== undefined;
}

let args;
try {
  if (isMacOs) throw new Error("The framework's own tests need Linux; use a development container");
  await setUpAndBuild({ log, tests: true });
  args = await vitestArguments(process.argv.slice(2));
} catch (error) {
  exitWithError(error.message);
}

const vitest = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...args], {
  cwd: root,
  stdio: 'inherit',
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => vitest.kill(signal));
vitest.once('close', (code, signal) => {
  process.exitCode = code ?? (signal ? 1 : 0);
});
