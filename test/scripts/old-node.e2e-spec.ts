/** npm and the programs reject a Node that reports an old version. */
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { run } from '../../libs/engine/support/run.mjs';
import { REPOSITORY } from '../support/programs.js';

const OLD_VERSION = `
  Object.defineProperty(process, 'version', { value: 'v26.7.0' });
  Object.defineProperty(process.versions, 'node', { value: '26.7.0' });`;

function runOnOldNode(command: string, args: string[]) {
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(OLD_VERSION)}`;
  const env = { ...process.env, NODE_OPTIONS };
  return run(command, args, { cwd: REPOSITORY, env, timeoutMs: 60_000 });
}

it('npm runs no script of the repository', async () => {
  const { code, output } = await runOnOldNode('npm', ['run', 'lint', '--loglevel=error']);

  expect(output).toContain('EBADDEVENGINES');
  expect(code).toBe(1);
});

it.each([
  ['a daemon', 'dist/microd/main.js', '--state-dir'],
  ['microcluster deb', 'libs/tools/dist/main.js', 'deb', '--out'],
])('%s says which Node it needs', async (_, ...args) => {
  const { code, output } = await runOnOldNode(process.execPath, [...args, await temporaryFolder()]);

  expect(output).toContain('Node.js 26.7.0 is too old. Install Node.js 26.8');
  expect(code).toBe(1);
});
