/** The recipe with real downloads from the machine's Debian archive, and a real compiler. */
import { existsSync } from 'node:fs';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findLibrary } from '@microcluster/dqlite';
import { describe, expect, it } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { debianArchive } from './support/apt.mjs';
import { runOrThrow } from './support/run.mjs';
import { cachedEngine, engineFolderOf, isEngineInstalled } from './cache.mjs';
import { unprivilegedClone } from './clone.fixture.js';
import { findDependencies } from './dependencies.mjs';

const DOWNLOAD_TIMEOUT_MS = 180_000;
const INSTALL = [
  '--input-type=module',
  '--eval',
  "import { installEngine } from './libs/engine/cache.mjs'; await installEngine(process.cwd());",
];
const SET_UP = [
  '--input-type=module',
  '--eval',
  "import { setUp } from './scripts/setup.mjs'; await setUp({ embedded: false, interop: false });",
];

const isDebian = await debianArchive().then(Boolean, () => false);
/** Throws unless the file is a pinned engine. */
const load = (file: string) => findLibrary({ MICROCLUSTER_LIBDQLITE: file });

describe.runIf(isDebian)('on Debian', () => {
  it('recovers from a killed build, and builds once for two processes, without root or a home', async () => {
    const { folder, start } = await unprivilegedClone();
    const killed = start(INSTALL);
    await expect.poll(killed.output, { timeout: DOWNLOAD_TIMEOUT_MS }).toContain('compiling');
    process.kill(-Number(killed.child.pid), 'SIGKILL');
    await killed.ended;
    expect(await isEngineInstalled(folder)).toBe(false);

    const results = await Promise.all([start(INSTALL).ended, start(INSTALL).ended]);

    expect(results).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(results.flatMap(({ output }) => output.match(/compiling \w+/g) ?? [])).toEqual([
      'compiling SQLite',
      'compiling libdqlite',
    ]);
    expect(await isEngineInstalled(folder)).toBe(true);
    expect(() => load(join(engineFolderOf(folder), 'lib/libdqlite.so.0'))).not.toThrow();
  });

  it("builds the package's source with the commands in its README", async () => {
    const folder = await temporaryFolder();
    await cp(await cachedEngine(root), folder, { recursive: true });
    const [, commands = ''] =
      /```sh\n(.*?)```/s.exec(await readFile(join(folder, 'README.md'), 'utf8')) ?? [];
    const { env } = await findDependencies(await temporaryFolder());

    await runOrThrow('sh', ['-ec', commands], { cwd: folder, env });

    const built = await runOrThrow('sh', ['-c', 'ls dqlite-*/libdqlite.so.0'], { cwd: folder });
    // The engine's own libuv, liblz4 and SQLite may be the only ones on the machine.
    await cp(join(folder, built.trim()), join(folder, 'lib/rebuilt.so'));
    expect(() => load(join(folder, 'lib/rebuilt.so'))).not.toThrow();
  });
});

it.each([
  ['npm run engine', ['scripts/engine.mjs']],
  ['the setup', SET_UP],
])('%s fails without a compiler, and says what to install', async (_, args) => {
  const { folder, start } = await unprivilegedClone();
  // Without dependencies, the setup has only the engine to build.
  await mkdir(join(folder, 'node_modules'));
  for (const lockfile of ['package-lock.json', 'node_modules/.package-lock.json']) {
    await writeFile(join(folder, lockfile), JSON.stringify({ packages: {} }));
  }

  const { code, output } = await start(args, { PATH: folder }).ended;

  expect(code).toBe(1);
  expect(output).toContain('Cannot find cc, make and xz. Install a C compiler');
  expect(existsSync(engineFolderOf(folder))).toBe(false);
});
