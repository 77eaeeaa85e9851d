/** Replaces the output folder atomically, and only if it holds nothing but an earlier bundle. */
import { existsSync, rmSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, readdir, realpath, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import koffi from 'koffi';
import { ToolError } from '../tool-error.js';
import { EXECUTABLE, FileTree } from './file-tree.js';
import { ancestors } from './installed-package.js';

/** Lists the files that were written, one on each line. */
export const FILE_LIST = '.bundle-files';
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const AT_FDCWD = -100;
const RENAME_EXCHANGE = 2;

/** Lets `write` fill a new folder, which then takes the place of `path`. If it fails, `path` is unchanged. */
export async function replaceFolder(
  path: string,
  write: (folder: FileTree) => Promise<void>,
): Promise<void> {
  const target = existsSync(path) ? await realpath(path) : path;
  await assertReplaceable(target);
  await withStagingFolder(target, async (staging) => {
    await write(staging);
    await staging.write(FILE_LIST, `${(await staging.files()).join('\n')}\n`);
    await assertReplaceable(target);
    if (existsSync(target) && exchange(staging.root, target)) return;
    await rm(target, { recursive: true, force: true });
    await rename(staging.root, target);
  });
}

/** Provides an empty folder on the file system of `target`, and deletes it afterwards, also after a stop signal. */
export async function withStagingFolder<T>(
  target: string,
  use: (staging: FileTree) => Promise<T>,
): Promise<T> {
  await mkdir(dirname(target), { recursive: true });
  const root = await mkdtemp(join(await realpath(dirname(target)), `.${basename(target)}-`));
  const remove = (): void => rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  const onSignal = (signal: NodeJS.Signals): void => {
    remove();
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, onSignal);
  try {
    await chmod(root, EXECUTABLE);
    return await use(new FileTree(root));
  } finally {
    remove();
    for (const signal of SIGNALS) process.off(signal, onSignal);
  }
}

async function assertReplaceable(target: string): Promise<void> {
  if (!existsSync(target)) return;
  const list = await readFile(join(target, FILE_LIST), 'utf8').catch(() => '');
  const written = new Set([FILE_LIST, ...list.split('\n').flatMap((file) => ancestors(file))]);
  const foreign = await findForeign(target, '.', written);
  if (foreign === undefined) return;
  throw new ToolError(
    `Cannot replace ${target}: it contains ${foreign}, which this command did not create. ` +
      'Choose another folder with --out, or move that out of this one.',
  );
}

async function findForeign(
  root: string,
  folder: string,
  written: ReadonlySet<string>,
): Promise<string | undefined> {
  for (const entry of await readdir(join(root, folder), { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (!written.has(path)) return path;
    const foreign = entry.isDirectory() ? await findForeign(root, path, written) : undefined;
    if (foreign !== undefined) return foreign;
  }
  return undefined;
}

/**
 * Swaps two folders in one step. Node has no binding for this system call.
 *
 * @returns false if the file system cannot, such as NFS, or overlayfs for a folder of a lower layer
 */
function exchange(first: string, second: string): boolean {
  const renameat2 = koffi
    .load('libc.so.6')
    .func('int renameat2(int, const char *, int, const char *, unsigned int)');
  return renameat2(AT_FDCWD, first, AT_FDCWD, second, RENAME_EXCHANGE) === 0;
}
