import { spawnSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { run, runOrThrow } from '../../libs/engine/support/run.mjs';
import { ciTool } from '../support/ci-tool.js';
import { REPOSITORY } from '../support/programs.js';

const actionlint = (await ciTool('actionlint')) ?? '';

it.skipIf(!actionlint)('the GitHub Actions workflow passes actionlint', () => {
  const options = { cwd: REPOSITORY, encoding: 'utf8', timeout: 60_000 } as const;
  const { status, stdout, stderr } = spawnSync(actionlint, ['.github/workflows/ci.yml'], options);
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});

it.each([
  ['the changes since a known commit', 'main', '--since main'],
  ['the default checks without a base', '', ''],
  ['everything after the first push', '0'.repeat(40), '--full'],
  ['everything after a force push', '1'.repeat(40), '--full'],
])('the job ci runs %s, and fails with them', async (_, base, args) => {
  const { jobs } = parse(await readFile(join(REPOSITORY, '.github/workflows/ci.yml'), 'utf8'));
  const steps = jobs.ci.steps.filter((step) => step.run?.includes('.ci/run'));
  const cwd = await temporaryFolder();
  const env = { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: '/dev/null', BASE: base };
  const author = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  await runOrThrow('git', ['init', '--initial-branch=main'], { cwd, env });
  await runOrThrow('git', [...author, 'commit', '--allow-empty', '--message=Start'], { cwd, env });
  await mkdir(join(cwd, '.ci'));
  await writeFile(join(cwd, '.ci/run'), '#!/bin/sh\necho "$*" >>calls\nexit 3\n', { mode: 0o755 });

  const { code } = await run('sh', ['-ec', steps[0].run], { cwd, env, timeoutMs: 60_000 });

  expect([steps.length, code]).toEqual([1, 3]);
  expect(await readFile(join(cwd, 'calls'), 'utf8')).toBe(`${args}\n`);
});
