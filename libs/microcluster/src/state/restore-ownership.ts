/** Repairs ownership after root has written to the state directory of a daemon that runs under another account. */
import { lchown, readdir, stat, lstat } from 'node:fs/promises';
import path from 'node:path';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { scopeOf, SHARED_SUBDIRECTORIES, type StateSubdirectory } from './layout.js';
import { isDatabaseFile } from './database-directory.js';

const ROOT = 0;

/**
 * Gives the daemon's root-owned files to the owner of the state directory. Does nothing unless this process runs as
 * root.
 */
export async function restoreOwnership(stateDir: string): Promise<void> {
  if (process.geteuid?.() !== ROOT) return;
  const { uid, gid } = await stat(stateDir);
  if (uid === ROOT) return;
  for (const subdirectory of ['', 'database', ...SHARED_SUBDIRECTORIES] as const) {
    const directory = path.join(stateDir, subdirectory);
    for (const name of await readdir(directory).catch(() => [])) {
      if (!belongsToDaemon(subdirectory, name)) continue;
      const file = path.join(directory, name);
      if ((await lstat(file)).uid !== ROOT) continue;
      await lchown(file, uid, gid).catch((error: unknown) => {
        // Skip a file on a read-only mount, which is managed outside the container.
        if (!isSystemError(error, 'EROFS')) throw error;
      });
    }
  }
}

function belongsToDaemon(directory: StateSubdirectory, name: string): boolean {
  if (directory === 'database') return isDatabaseFile(name);
  const scope = scopeOf(directory, name);
  return scope === 'member' || scope === 'daemon';
}
