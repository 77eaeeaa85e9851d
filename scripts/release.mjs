/**
 * Builds the packages that a registry gets, and publishes nothing: `npm run release -- --repository URL`. The engine's
 * package is the one for this machine's architecture.
 *
 *   --repository URL   the public address of this repository, for provenance and for the links in the packages
 *   --out DIR          the output folder, in which earlier packages are replaced; the default is build/release
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { callersPath, optionsOf, runScript } from './options.mjs';
import {
  parseRepository,
  publishedManifest,
  publishedReadme,
  publishedTypes,
} from './release/published-files.mjs';
import {
  makeOutputFolder,
  npmPack,
  packClone,
  removeTarballs,
  tarballsIn,
} from './release/tarballs.mjs';
import { openScratch } from './scratch.mjs';
import { root } from './setup.mjs';
import { runOrThrow } from '../libs/engine/support/run.mjs';

const flags = optionsOf(import.meta.filename, {
  repository: { type: 'string', default: '' },
  out: { type: 'string', default: join(root, 'build', 'release') },
});
await runScript(async () => {
  const repository = parseRepository(flags.repository);
  const target = callersPath(flags.out);
  await makeOutputFolder(target);
  const { directory } = openScratch('release');
  await packClone(directory, { hasEngine: true });
  const folders = [];
  for (const tarball of await tarballsIn(directory)) {
    const folder = join(directory, basename(tarball, '.tgz'));
    await mkdir(folder);
    await runOrThrow('tar', ['-xf', tarball, '-C', folder, '--strip-components=1']);
    await prepareForRegistry(folder, repository);
    folders.push(folder);
  }
  await removeTarballs(target);
  await npmPack(folders, target);
  console.log(`The packages are in ${target}`);
});

async function prepareForRegistry(unpacked, repository) {
  const manifest = JSON.parse(await readFile(join(unpacked, 'package.json'), 'utf8'));
  const { name, version } = manifest;
  const origin = { repository, version, folder: folderOf(name) };
  const rewrite = async (file, change) => {
    const path = join(unpacked, file);
    await writeFile(path, change(await readFile(path, 'utf8'), origin));
  };
  await rewrite(
    'package.json',
    () => `${JSON.stringify(publishedManifest(manifest, origin), undefined, 2)}\n`,
  );
  await rewrite('README.md', publishedReadme);
  for (const file of await readdir(unpacked, { recursive: true })) {
    if (/^dist\/.*\.d\.ts$/.test(file)) await rewrite(file, publishedTypes);
  }
}

function folderOf(name) {
  const [, short] = /\/([a-z]+)/.exec(name);
  return `libs/${short === 'nest' ? 'microcluster' : short}`;
}
