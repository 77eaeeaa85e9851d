import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { SERIES } from '../libs/engine/series.mjs';
import { temporaryFolder } from '../libs/engine/support/folder.fixture.js';
import { run, runOrThrow } from '../libs/engine/support/run.mjs';
import { groupOf, testFiles } from './test-groups.mjs';
import { changedPaths, testsFor } from './test-groups/changes.mjs';
import { DEFAULT_GROUPS, GROUPS, SHARDS } from './test-groups/groups.mjs';
import { plan, planChanges } from './test-plan.mjs';

const root = dirname(import.meta.dirname);
const filesIn = (steps) =>
  steps.flatMap(([name, _label, ...files]) => (name === 'files' ? files : []));
const labelsOf = (steps) =>
  steps.filter(([name]) => name !== 'tools').map(([name, label]) => label ?? name);

it('.ci/run without arguments runs npm test, the checks and every file of core', () => {
  const steps = plan({}, []);

  expect(labelsOf(steps)).toEqual(['setup', 'quick', 'checks', 'core', 'list_skips']);
  expect(filesIn(steps)).toEqual(testFiles().filter((file) => groupOf(file) === 'core'));
});

it('.ci/run installs all system packages for a slower group', () => {
  expect(plan({}, ['appliance'])[0]).toEqual(['setup', '--all']);
  expect(plan({}, ['quick'])[0]).toEqual(['setup']);
});

describe('the shards', () => {
  const plans = Object.keys(SHARDS).map((shard) => plan({ shard }, []));

  it('run every test file once, and the checks once', () => {
    const slow = testFiles().filter((file) => groupOf(file) !== 'quick');

    expect(filesIn(plans.flat()).toSorted()).toEqual(slow.toSorted());
    expect(plans.flat().filter(([name]) => ['quick', 'checks', 'versions'].includes(name))).toEqual(
      [['quick'], ['checks'], ['versions', 'newest']],
    );
  });

  it('install all system packages, and reject skipped tests', () => {
    for (const steps of plans) {
      expect([steps[0], steps.at(-1)]).toEqual([['setup', '--all'], ['forbid_skips']]);
    }
  });

  it('are the jobs of the workflow', async () => {
    const { jobs } = parse(await readFile(join(root, '.github/workflows/ci.yml'), 'utf8'));

    expect(jobs.shards.strategy.matrix.shard).toEqual(Object.keys(SHARDS));
  });
});

describe('--since', () => {
  it('runs the changed tests, the default checks, and then the affected groups, shortest first', () => {
    const test = 'test/hooks/decorators.e2e-spec.ts';

    const steps = planChanges([test, 'libs/microcluster/src/core-api/cluster/hooks.endpoints.ts']);

    expect(labelsOf(steps)).toEqual([
      'changed',
      'quick',
      'checks',
      'core',
      'interop',
      'http',
      'membership',
    ]);
    expect(filesIn(steps).filter((file) => file === test)).toEqual([test]);
  });

  it('runs the default checks even if no source has changed', () => {
    const byDefault = plan({}, []).slice(1, -1);

    expect(planChanges([])).toEqual(byDefault);
    expect(labelsOf(planChanges(['test/hooks/decorators.e2e-spec.ts']))).toEqual([
      'changed',
      ...labelsOf(byDefault),
    ]);
  });

  it.each([
    ['examples/dns/src/app.module.ts', ['appliance', 'updates']],
    ['examples/notes/test/notes.spec.ts', ['projects']],
    ['test/hooks/application.mjs', ['membership']],
    ['test/package/dns-machines.ts', ['appliance', 'updates']],
    ['libs/dqlite/src/DESIGN.md', ['guides']],
    ['test/hooks/deleted.e2e-spec.ts', []],
    ['test/faults/checkers/bank.ts', ['harness', 'database']],
    ['scripts/bench/http-load.mjs', ['harness', 'scripts']],
    ['libs/dqlite/src/client/client.ts', ['contract', 'services', 'database', 'membership']],
  ])('a change to %s needs %j beside the default groups', (path, groups) => {
    expect(testsFor([path])).toEqual({ files: [], groups });
  });

  it('runs everything after a change to the dependencies', () => {
    expect([...DEFAULT_GROUPS, ...testsFor(['package-lock.json']).groups].toSorted()).toEqual(
      Object.keys(GROUPS).toSorted(),
    );
  });

  it('runs the tests of all patches after a change to the engine', () => {
    const named = SERIES.flatMap(({ tests }) => tests).filter((test) => test.endsWith('spec.ts'));

    expect(testsFor(['libs/engine/c/flow-control.c']).files).toEqual(expect.arrayContaining(named));
    expect(filesIn(plan({ patches: true }, []))).toEqual(expect.arrayContaining(named));
  });

  it('sees committed, renamed, unstaged and new files, but not the later commits of REV', async () => {
    const cwd = await temporaryFolder();
    const env = { PATH: process.env.PATH, GIT_CONFIG_GLOBAL: '/dev/null' };
    const git = (...args) =>
      runOrThrow('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
        cwd,
        env,
      });
    const commit = async (...names) => {
      for (const name of names) await writeFile(join(cwd, name), name);
      await git('add', '--all');
      await git('commit', '--message', 'Change');
    };
    await git('init', '--initial-branch=main');
    await commit('old', 'edited', 'unchanged');
    await git('branch', 'work');
    await commit('later');
    await git('switch', 'work');
    await mkdir(join(cwd, 'moved'));
    await rename(join(cwd, 'old'), join(cwd, 'moved/old'));
    await commit();
    for (const name of ['edited', 'new ü']) await writeFile(join(cwd, name), 'text');

    expect(changedPaths('main', cwd).toSorted()).toEqual(['edited', 'moved/old', 'new ü', 'old']);
  });
});

it.each([
  [['nonsense'], 'Unknown group "nonsense". The groups are: core'],
  [['--shard', 'nonsense'], 'Unknown shard "nonsense". The shards are: base'],
  [['--since', 'nonsense'], '"nonsense" is no commit'],
  [['--since'], 'argument missing'],
  [['--full', 'core'], 'Specify only one of'],
])('.ci/run rejects %j', async (args, message) => {
  expect(await run('.ci/run', args, { cwd: root, timeoutMs: 60_000 })).toEqual({
    code: 2,
    output: expect.stringContaining(message),
  });
});
