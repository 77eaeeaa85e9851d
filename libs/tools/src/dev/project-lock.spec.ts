import { createHash } from 'node:crypto';
import { mkdtemp, readFile, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lockProject } from './project-lock.js';

it('uses the whole socket address, which every version of Node binds alike', async () => {
  const directory = await realpath(await mkdtemp(join(tmpdir(), 'microcluster-lock-')));
  onTestFinished(() => rm(directory, { recursive: true }));
  onTestFinished(await lockProject(directory));

  // The kernel prints NUL bytes as "@".
  const id = createHash('sha256').update(directory).digest('hex');
  const sockets = (await readFile('/proc/net/unix', 'utf8')).split(/\s/);
  expect(sockets.find((address) => address.includes(id))).toMatch(/^@[^@]{107}$/);
});
