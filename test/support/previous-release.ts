/** Builds an earlier release from Git, once per machine. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';
import { REPOSITORY } from './programs.js';

/** Version 0.7.0. */
export const PREVIOUS = '301f4a3d';

/** Whether this clone has the commit. A shallow clone lacks it. */
export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', commit], { cwd: REPOSITORY }).status === 0;
}

export const hasHistory = hasCommit(PREVIOUS);

/** @returns the folder of the built release */
export function previousRelease(): Promise<string> {
  return builtRelease(PREVIOUS);
}

/** @returns the folder in which the commit is built */
export async function builtRelease(commit: string): Promise<string> {
  const name = `release-${commit}-${process.arch}`;
  return cacheEntry(await cacheFolder(REPOSITORY), name, async ({ target, scratch }) => {
    const archive = join(scratch, 'source.tar');
    await runOrThrow('git', ['archive', '--output', archive, commit], { cwd: REPOSITORY });
    await runOrThrow('tar', ['-xf', archive, '-C', target]);
    for (const script of ['setup', 'build'])
      await runOrThrow(process.execPath, [`scripts/${script}.mjs`], { cwd: target });
  });
}
