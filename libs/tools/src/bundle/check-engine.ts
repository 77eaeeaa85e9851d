/** Checks that the database process of a bundle will accept the bundle's engine. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { ToolError } from '../tool-error.js';
import { ENGINE } from './engine-packages.js';
import type { FileTree } from './file-tree.js';
import type { InstalledPackage } from './installed-package.js';

const TIMEOUT_MS = 60_000;
/** Runs in another process, because a damaged library can crash the loader. */
const LOAD = `
  const [loader, library] = process.argv.slice(1);
  import(loader)
    .then(({ findLibrary }) => {
      // The loader uses the project's koffi, so check the bundle's too.
      require('koffi');
      findLibrary({ MICROCLUSTER_LIBDQLITE: library });
    })
    .catch((error) => {
      console.error(error.message);
      process.exitCode = 1;
    });`;

/** @throws {ToolError} with the error that a member would report */
export async function assertEngineLoads(
  { root }: FileTree,
  dqlite: InstalledPackage,
): Promise<void> {
  const loader = pathToFileURL(join(dqlite.directory, 'dist/native/library.js')).href;
  const library = join(root, 'node_modules', ENGINE, 'lib/libdqlite.so.0');
  const args = ['--input-type=commonjs', '--eval', LOAD, loader, library];
  await promisify(execFile)(process.execPath, args, { cwd: root, timeout: TIMEOUT_MS }).catch(
    ({ stderr = '', signal }: { stderr?: string; signal?: string }) => {
      throw new ToolError(
        stderr.trim().replaceAll(`${root}/`, '') ||
          `Cannot load the pinned engine (the loader ended with ${signal}); install the package ${ENGINE} again`,
      );
    },
  );
}
