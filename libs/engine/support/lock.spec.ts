import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from './folder.fixture.js';
import { withLock } from './lock.mjs';

const quiet = () => undefined;

/** Starts a process that holds the locks of all `folders` until it is killed. */
async function holdLocks(folders: readonly string[]) {
  const program = `
    import { withLock } from '${new URL('lock.mjs', import.meta.url).href}';
    const hold = (folder) => new Promise((held) => withLock(folder, () => new Promise(() => held())));
    await Promise.all(process.argv.slice(1).map(hold));
    console.log('held');
    process.stdin.resume();
  `;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program, ...folders]);
  const closed = once(child, 'close');
  const kill = async () => {
    child.kill('SIGKILL');
    await closed;
  };
  onTestFinished(kill);
  await once(child.stdout, 'data');
  return { kill };
}

it('waits for another process, and says so once', async () => {
  const folder = await temporaryFolder();
  const holder = await holdLocks([folder]);
  const [work, log] = [vi.fn<() => Promise<string>>(async () => 'done'), vi.fn<() => void>()];

  const result = withLock(folder, work, log);
  await expect.poll(() => log).toHaveBeenCalled();
  expect(work).not.toHaveBeenCalled();
  await holder.kill();

  expect(await result).toBe('done');
  expect(log).toHaveBeenCalledOnce();
});

it('passes the lock of a killed process to one waiter at a time', async () => {
  // Many locks, because the waiters of a single lock rarely interleave.
  const base = await temporaryFolder();
  const folders = Array.from({ length: 100 }, (_, index) => `${base}/${index}`);
  await (await holdLocks(folders)).kill();
  const holders = new Set<string>();
  const overlaps: string[] = [];

  const contend = async (folder: string, turns: number) => {
    for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
    const work = async () => {
      if (holders.has(folder)) overlaps.push(folder);
      holders.add(folder);
      for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate);
      holders.delete(folder);
    };
    await withLock(folder, work, quiet);
  };
  await Promise.all(folders.flatMap((folder) => [0, 1, 2].map((turns) => contend(folder, turns))));

  expect(overlaps).toEqual([]);
});

it('releases the lock when the work fails', async () => {
  const folder = await temporaryFolder();
  const log = vi.fn<() => void>();

  await expect(withLock(folder, () => Promise.reject(new Error('failed')), log)).rejects.toThrow(
    'failed',
  );

  expect(await withLock(folder, async () => 'done', log)).toBe('done');
  expect(log).not.toHaveBeenCalled();
});
