/** Follows each bug report in `upstream/` on the unpatched release, as its reader would. */
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { run } from '../support/run.mjs';
import { useBuilder, type Build } from './build.fixture.js';
import { REPORTS } from './reports.fixture.js';

const buildPrograms = useBuilder();
let build: Build;

beforeAll(async () => {
  const programs = REPORTS.map(({ program }) => program);
  build = await buildPrograms(programs, '-O0 -w', { isPatched: false, reports: REPORTS });
});

it.for(REPORTS)(
  'the reproduction of $name fails until its diff is applied',
  async ({ program, test, diff }) => {
    const options = { cwd: build.tree, env: build.env, timeoutMs: 300_000 };
    const reproduce = async () => {
      await build.make([program]);
      return (await run(`./${program}`, [test], options)).output;
    };
    const apply = (...flags: string[]) =>
      run('git', ['apply', ...flags], { ...options, input: diff });

    expect(await reproduce()).toMatch(/^0 of 1 .*successful/m);
    expect(await apply()).toEqual({ code: 0, output: '' });
    onTestFinished(async () => void (await apply('--reverse')));

    expect(await reproduce()).toMatch(/^1 of 1 .*successful/m);
  },
);
