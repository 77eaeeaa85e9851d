import { execFile } from 'node:child_process';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const COMPILED = new URL('../dist/terminal.js', import.meta.url);

it('does not break symlink resolution of imports, which pnpm needs, after writing to a pipe', async ({
  signal,
}) => {
  const folder = await mkdtemp(join(tmpdir(), 'microcluster-terminal-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'target.mjs'), 'console.log(import.meta.url);');
  await symlink('target.mjs', join(folder, 'link.mjs'));
  await writeFile(
    join(folder, 'command.mjs'),
    `import { terminal } from ${JSON.stringify(COMPILED)};
    terminal.out('loaded ');
    await import('./link.mjs');`,
  );

  const { stdout } = await promisify(execFile)(process.execPath, ['command.mjs'], {
    cwd: folder,
    signal,
  });

  expect(stdout).toMatch(/^loaded file:.*\/target\.mjs\n$/);
});
