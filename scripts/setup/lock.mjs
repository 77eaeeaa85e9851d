/** A lock file that serializes the setup of one folder, so that two concurrent commands do not conflict. */
import { createHash } from 'node:crypto';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 300;
const GIVE_UP_MS = 20 * 60_000;

/**
 * Runs `work` while holding the lock of `folder`.
 *
 * @template T
 * @param {string} folder
 * @param {() => Promise<T>} work
 * @param {(text: string) => void} log called once if another process holds the lock
 * @returns {Promise<T>}
 */
export async function withLock(folder, work, log) {
  const name = createHash('sha256').update(folder).digest('hex').slice(0, 16);
  const file = join(tmpdir(), `microcluster-setup-${name}.lock`);
  const deadline = performance.now() + GIVE_UP_MS;
  let told = false;
  while (!(await take(file))) {
    if (performance.now() > deadline) {
      throw new Error(
        `Another setup has held "${file}" for 20 minutes. If no setup is running, remove the file`,
      );
    }
    if (!told) log('waiting for another setup of this folder to finish');
    told = true;
    await sleep(POLL_MS);
  }
  const release = () => rm(file, { force: true });
  try {
    return await work();
  } finally {
    await release();
  }
}

async function take(file) {
  try {
    await writeFile(file, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
  }
  const owner = await readFile(file, 'utf8').catch(() => '');
  // Take over the lock of a dead process. An empty file means that the owner has not written its pid yet.
  if (owner === '' || isAlive(Number(owner))) return false;
  await rm(file, { force: true });
  return take(file);
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === 'EPERM';
  }
}
