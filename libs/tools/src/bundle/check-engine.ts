/** Checks that the pinned engine of a bundle loads. A member would otherwise fall back to a build that can lose data. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ToolError } from '../tool-error.js';
import { ENGINE } from './engine-packages.js';
import type { FileTree } from './file-tree.js';

const TIMEOUT_MS = 60_000;
/** Runs in another process, because a damaged library can crash the loader. */
const LOAD = `
  try {
    require('koffi').load(process.argv[1], { deep: true });
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }`;

/** @throws {ToolError} with the loader's error */
export async function assertEngineLoads({ root }: FileTree): Promise<void> {
  const library = join(root, 'node_modules', ENGINE, 'lib/libdqlite.so.0');
  const args = ['--input-type=commonjs', '--eval', LOAD, library];
  await promisify(execFile)(process.execPath, args, { cwd: root, timeout: TIMEOUT_MS }).catch(
    ({ stderr = '', signal }: { stderr?: string; signal?: string }) => {
      const reason = stderr.trim().replaceAll(`${root}/`, '') || `the loader ended with ${signal}`;
      throw new ToolError(
        `The pinned engine cannot be loaded on this machine: ${reason}\n` +
          'If the error names a version of glibc, build the engine with "npm run pack" in a clone of the framework, ' +
          `on the oldest distribution that you deploy to. Otherwise, install the package ${ENGINE} again.`,
      );
    },
  );
}
