import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../support/programs.js';

const COMPILERS = ['cc', 'c++', 'gcc', 'g++', 'clang', 'clang++', 'make', 'cmake', 'node-gyp'];

/** Fills a new folder for the PATH with stubs of the compilers, which fail and record their calls. */
export function withoutCompilers(folder: string): { folder: string; calls: () => string } {
  const log = join(folder, 'calls');
  mkdirSync(folder, { recursive: true });
  for (const name of COMPILERS) {
    const text = `#!/bin/sh\necho "${name} $*" >> "${log}"\nexit 1\n`;
    writeFileSync(join(folder, name), text, { mode: 0o755 });
  }
  return { folder, calls: () => (existsSync(log) ? readFileSync(log, 'utf8') : '') };
}

/** Shell commands that import from every package in an installed project, and run `microctl`. */
export const USE_PACKAGES = `
cat > program.mjs <<'END'
  import { ConsoleModule } from '@microcluster/console';
  import { DqliteApp } from '@microcluster/dqlite';
  import { runDaemon } from '@microcluster/nest';
  import { MicroclusterClient } from '@microcluster/nest/client';
  import { JobQueue } from '@microcluster/services/queue';
  import { TestCluster } from '@microcluster/testing';
  import { runCommandLine } from '@microcluster/cli';
  console.log([ConsoleModule, DqliteApp, runDaemon, MicroclusterClient, JobQueue, TestCluster, runCommandLine].length, 'are there');
END
node program.mjs
node_modules/.bin/microctl --version
`;

/** The output of `USE_PACKAGES`. */
export const PACKAGES_WORK = `7 are there\n${VERSION}\n`;

/** Shell commands that start a database in an installed project, and print where its libraries were loaded from. */
export const USE_ENGINE = `
cp '${join(import.meta.dirname, 'print-engine.mjs')}' .
env -u MICROCLUSTER_LIBDQLITE node print-engine.mjs
`;

/** The output of `USE_ENGINE` when no library comes from the system. */
export const ENGINE_WORKS =
  'in the project: libdqlite.so.0 liblz4.so.1 libsqlite3-pinned.so.0 libuv.so.1; elsewhere: none\n';
