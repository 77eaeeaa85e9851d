import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ciTool } from '../support/ci-tool.js';
import { REPOSITORY } from '../support/programs.js';

const actionlint = (await ciTool('actionlint')) ?? '';

it.skipIf(!actionlint)('the GitHub Actions workflow passes actionlint', () => {
  const options = { cwd: REPOSITORY, encoding: 'utf8', timeout: 60_000 } as const;
  const { status, stdout, stderr } = spawnSync(actionlint, ['.github/workflows/ci.yml'], options);
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});
