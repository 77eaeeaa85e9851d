import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { temporaryFolder } from './folder.fixture.js';
import { findOrigin } from './origin.js';

const GENERATOR = 'node_modules/@microcluster/create';

/** A folder like the one into which npx installs the generator. */
function installerOf(specifier: string): string {
  const folder = temporaryFolder();
  const manifest = { dependencies: { '@microcluster/create': specifier } };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  return folder;
}

it('finds the clone that contains the generator', async () => {
  const generator = fileURLToPath(new URL('..', import.meta.url));

  expect(await findOrigin(generator)).toEqual({
    kind: 'clone',
    directory: resolve(generator, '../..'),
  });
});

it.each([GENERATOR, `node_modules/.pnpm/create@0.1.0/${GENERATOR}`])(
  'finds the folder of the tarball from which %s was installed',
  async (path) => {
    const installer = installerOf('file:../my packages/microcluster-create-0.1.0.tgz');

    expect(await findOrigin(join(installer, path))).toEqual({
      kind: 'tarballs',
      directory: resolve(installer, '../my packages'),
    });
  },
);

it.each(['^0.1.0', '0.1.0', '~1.0.0-rc.1'])(
  'takes the version %s for the registry',
  async (range) => {
    expect(await findOrigin(join(installerOf(range), GENERATOR))).toEqual({ kind: 'registry' });
  },
);

it.each(['https://example.org/create.tgz', 'git+https://example.org/m.git', 'file:../create'])(
  'does not assume the registry for %s',
  async (specifier) => {
    await expect(findOrigin(join(installerOf(specifier), GENERATOR))).rejects.toThrow('--packages');
  },
);

it('does not assume the registry for a global installation, which has no manifest', async () => {
  await expect(findOrigin(join(temporaryFolder(), GENERATOR))).rejects.toThrow('--packages');
});
