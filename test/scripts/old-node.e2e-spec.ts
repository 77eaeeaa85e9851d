/** The scripts and the programs on an old Node. Debian 12 and Ubuntu 24.04 install Node 18. */
import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { run } from '../../libs/engine/support/run.mjs';
import { REPOSITORY } from '../support/programs.js';

it('every script says which Node it needs, and prints nothing else', async () => {
  const cwd = await temporaryFolder();
  const { output: tracked } = await run(
    'git',
    ['ls-files', '.ci', 'scripts', 'libs/engine', 'test/faults', 'package.json'],
    { cwd: REPOSITORY },
  );
  for (const file of tracked.trim().split('\n')) await cp(join(REPOSITORY, file), join(cwd, file));
  const { scripts } = JSON.parse(await readFile(join(cwd, 'package.json'), 'utf8'));
  const commands = Object.entries({ ...scripts, ci: '.ci/run' });
  const script = commands
    .map(([name, command]) => `printf '${name}: '; (${command}) 2>&1 && echo succeeded`)
    .join('\n');

  const onNode = [join(REPOSITORY, 'scripts/on-node.mjs'), '18.19', 'sh', '-c', script];
  const { output } = await run(process.execPath, onNode, { cwd, timeoutMs: 300_000 });

  expect(output.trimEnd().split('\n').slice(1)).toEqual(
    commands.map(([name]) =>
      expect.stringMatching(`^${name}: Error: Node 18\\S+ is too old\\. Install Node 26`),
    ),
  );
});

it.each([
  ['a daemon', 'dist/microd/main.js', '--state-dir'],
  ['microcluster deb', 'libs/tools/dist/main.js', 'deb', '--out'],
])('%s says which Node it needs', async (_, ...args) => {
  const onNode = ['scripts/on-node.mjs', '24', 'node', ...args, await temporaryFolder()];

  const { code, output } = await run(process.execPath, onNode, {
    cwd: REPOSITORY,
    timeoutMs: 300_000,
  });

  expect(output).toMatch(/Node\.js 24\S+ is too old\. Install Node\.js 26\.8/);
  expect(code).toBe(1);
});
