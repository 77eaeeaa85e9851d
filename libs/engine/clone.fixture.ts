/** A copy of the scripts, in a path with a space. An unprivileged user runs it, who has no writable home directory. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { ProcessGroups } from '../../test/support/process-group.js';
import { root, temporaryFolder } from './support/folder.fixture.js';

const UNPRIVILEGED = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

export async function unprivilegedClone() {
  const parent = await temporaryFolder();
  const folder = join(parent, 'my clone');
  const groups = new ProcessGroups('the scripts');
  onTestFinished(() => groups.destroy());
  for (const name of ['scripts', 'libs/engine', 'package.json']) {
    await cp(join(root, name), join(folder, name), { recursive: true });
  }
  // The original may be in a folder that only its owner can read.
  await cp(process.execPath, join(folder, 'node'));
  await mkdir(join(folder, 'home'), { mode: 0o555 });
  for (const path of [parent, folder]) await chmod(path, 0o777);
  const env = { ...process.env, HOME: join(folder, 'home'), TMPDIR: parent, XDG_CACHE_HOME: '' };

  const start = (args: readonly string[], variables: NodeJS.ProcessEnv = {}) => {
    const options = { ...UNPRIVILEGED, cwd: folder, detached: true, env: { ...env, ...variables } };
    const child = spawn(join(folder, 'node'), args, options);
    groups.add(child);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
    }
    const ended = once(child, 'close').then(() => ({ code: child.exitCode, output }));
    return { child, ended, output: () => output };
  };
  return { folder, start };
}
