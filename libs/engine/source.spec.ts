import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from './support/folder.fixture.js';
import { LIBDQLITE, obtainSource } from './source.mjs';

const CONTENT = 'the tarball';
const release = { ...LIBDQLITE, sha256: createHash('sha256').update(CONTENT).digest('hex') };

describe('a local file', () => {
  async function obtainLocal(content?: string) {
    const folder = await temporaryFolder();
    const localFile = join(folder, 'dqlite.tar.gz');
    if (content !== undefined) await writeFile(localFile, content);
    return obtainSource(folder, { release, localFile, origins: {} });
  }

  it('is used when it has the pinned hash', async () => {
    expect(await obtainLocal(CONTENT)).toEqual({
      file: expect.stringMatching(/\/dqlite\.tar\.gz$/),
      version: '1.18.7',
      origin: 'a local file',
    });
  });

  it('is rejected when it has another hash', async () => {
    await expect(obtainLocal('another tarball')).rejects.toThrow(
      new RegExp(`^MICROCLUSTER_ENGINE_SOURCE .* SHA-256 \\w{64} instead of ${release.sha256}$`),
    );
  });

  it('is reported when it is missing', async () => {
    await expect(obtainLocal()).rejects.toThrow(
      /^MICROCLUSTER_ENGINE_SOURCE must name the tarball of dqlite 1\.18\.7: ENOENT/,
    );
  });
});

it('reports the failure of each origin, and how to supply the source', async () => {
  const origins = {
    first: () => Promise.reject(new Error('not found')),
    second: () => Promise.reject(new Error('timed out')),
  };
  await expect(
    obtainSource(await temporaryFolder(), { release, origins, localFile: '' }),
  ).rejects.toThrow(/- first: not found\n- second: timed out\n.*set MICROCLUSTER_ENGINE_SOURCE/);
});
