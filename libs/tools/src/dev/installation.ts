/** Detects that a package manager has installed packages. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ancestors } from '../bundle/installed-package.js';

/** The files that are written once the packages are in place. Git changes a lock file before any installation. */
const MARKERS = [
  'node_modules/.package-lock.json', // npm
  'node_modules/.modules.yaml', // pnpm
  'node_modules/.yarn-integrity', // Yarn 1
  'node_modules/.yarn-state.yml', // Yarn 2 and later
  '.yarn/install-state.gz', // the same, after the packages' scripts
];
/** Poll, because an installation may replace the folder that a watcher would observe. */
const POLL_MS = 500;

/** Identifies the latest installations in the project and its parents, where a workspace has its packages. */
export function installations(project: string): string[] {
  const files = ancestors(project).flatMap((folder) => MARKERS.map((name) => join(folder, name)));
  return files.flatMap((file) => {
    try {
      return `${file} ${statSync(file).mtimeMs}`;
    } catch {
      return [];
    }
  });
}

/** Resolves when `signal` aborts, or when an installation that is not `known` has finished. */
export async function waitForInstallation(
  project: string,
  known: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const current = installations(project);
    await setTimeout(POLL_MS, undefined, { signal }).catch(() => undefined);
    // A marker that has disappeared means that an installation has only begun.
    const isNew = current.some((it) => !known.includes(it));
    if (isNew && current.join() === installations(project).join()) return;
  }
}
