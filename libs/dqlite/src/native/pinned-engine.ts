/** Locates the files of the pinned engine: this project's build of libdqlite, and the libraries that it links to. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** The only build that a node runs on. `revision` is that of `libs/engine/c/identity.c`. */
export const PINNED_ENGINE = { version: '1.18.7', revision: 19 } as const;

/** The package with the engine for this platform. */
const ENGINE_PACKAGE = `@microcluster/engine-${process.platform}-${process.arch}`;

const LOCATIONS = [
  { owner: ENGINE_PACKAGE, folder: 'lib' },
  // An installation from a git URL cannot add a package, so it builds the engine into this one.
  { owner: '@microcluster/dqlite', folder: 'dist/pinned-engine/lib' },
] as const;

/** The paths at which the pinned engine has `file`, in order of preference; empty if it is not installed. */
export function pinnedEngineFiles(
  file: 'libdqlite.so.0' | 'libsqlite3-pinned.so.0',
): readonly string[] {
  return LOCATIONS.flatMap(({ owner, folder }) => {
    const root = packageFolder(owner);
    return root === undefined ? [] : [join(root, folder, file)];
  }).filter((path) => existsSync(path));
}

function packageFolder(name: string): string | undefined {
  try {
    return dirname(createRequire(import.meta.url).resolve(`${name}/package.json`));
  } catch {
    return undefined;
  }
}
