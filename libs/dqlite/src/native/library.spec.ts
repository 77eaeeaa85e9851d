import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../../engine/support/folder.fixture.js';
import { findLibrary } from './library.js';
import { PINNED_ENGINE } from './pinned-engine.js';
import { wrappedEngine } from './wrapped-engine.fixture.js';

const { revision } = PINNED_ENGINE;

async function truncated(): Promise<string> {
  const file = join(await temporaryFolder(), 'libdqlite.so.0');
  await writeFile(file, 'truncated');
  return file;
}

async function withRevision(number: number): Promise<string> {
  const source = `int microcluster_engine_revision(void) { return ${number}; }`;
  return wrappedEngine(await temporaryFolder(), source);
}

it.each([
  ['a file that cannot be loaded', truncated, 'file too short'],
  ['another library', async () => 'libm.so.6', 'libm.so.6 is another library'],
  ['an earlier revision', () => withRevision(revision - 1), `has revision ${revision - 1}, but`],
  ['a later revision', () => withRevision(revision + 1), `has revision ${revision + 1}, but`],
])('rejects %s, and says how to get the engine', async (_, library, reason) => {
  const environment = { MICROCLUSTER_LIBDQLITE: await library() };

  expect(() => findLibrary(environment)).toThrow(
    expect.objectContaining({
      code: 'LIBRARY_MISSING',
      message: expect.stringMatching(`${reason}.*install the package @microcluster/engine-`),
    }),
  );
});

it('loads a pinned engine from the path in MICROCLUSTER_LIBDQLITE', async () => {
  const file = await withRevision(revision);

  expect(findLibrary({ MICROCLUSTER_LIBDQLITE: file }).file).toBe(file);
});

it('reports the version of libdqlite that the installed engine was built from', async () => {
  const manifest = await readFile(join(findLibrary({}).file, '../../package.json'), 'utf8');

  expect(JSON.parse(manifest).bundles.libdqlite).toBe(PINNED_ENGINE.version);
});
