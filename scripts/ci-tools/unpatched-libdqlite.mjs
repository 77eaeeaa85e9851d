/** Provides libdqlite without our patches, as Go members run it. Nothing is installed. */
import { cp, mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { RECIPE_FOLDER } from '../../libs/engine/recipe.mjs';
import { LIBDQLITE, obtainSource, unpack } from '../../libs/engine/source.mjs';
import { PrivateApt } from '../../libs/engine/support/apt.mjs';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

/** Every later release of Debian can load its libraries too. */
const DEBIAN_12 = 'bookworm';
const TRIPLET = `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;
const HEADERS = ['libsqlite3-dev', 'libuv1-dev', 'liblz4-dev'];
const DEPENDENCIES = ['libsqlite3-0', 'libuv1', 'liblz4-1'];

/**
 * Compiles upstream's source of the pinned release against Debian 12's SQLite, unless it is cached.
 *
 * @param {string} root the repository
 * @returns {Promise<string>} a folder with `include` and `lib`, which also hold the library's dependencies
 */
export async function upstreamLibrary(root) {
  const name = `upstream-libdqlite-${LIBDQLITE.version}-${process.arch}`;
  return cacheEntry(await cacheFolder(root), name, async ({ target, scratch }) => {
    const [debian, tree] = [join(scratch, 'debian'), join(scratch, 'tree')];
    const libraries = await unpackDebian12([...HEADERS, ...DEPENDENCIES], debian, scratch);
    await unpack(await obtainSource(scratch), tree);
    // Our makefile replaces autotools, and includes this header in every file.
    await mkdir(join(tree, 'microcluster'));
    await writeFile(join(tree, 'microcluster/additions.h'), '');
    const make = [
      '--silent',
      `--jobs=${availableParallelism()}`,
      '-f',
      join(RECIPE_FOLDER, 'c/Makefile'),
    ];
    const flags = [`CFLAGS=-I${join(debian, 'usr/include')}`, `LDFLAGS=-L${libraries}`];
    await runOrThrow('make', [...make, ...flags], { cwd: tree });

    for (const folder of [join(debian, 'usr/include'), join(tree, 'include')]) {
      await cp(folder, join(target, 'include'), { recursive: true });
    }
    for (const file of (await readdir(libraries)).filter((each) => each.includes('.so'))) {
      await cp(join(libraries, file), join(target, 'lib', file), { verbatimSymlinks: true });
    }
    await cp(join(tree, 'libdqlite.so.0'), join(target, 'lib/libdqlite.so.0'));
    await symlink('libdqlite.so.0', join(target, 'lib/libdqlite.so'));
  });
}

/** Unpacks the packages into `target`, and returns the folder of their libraries. */
async function unpackDebian12(packages, target, scratch) {
  const apt = await PrivateApt.open(join(scratch, 'apt'), DEBIAN_12);
  await apt.unpack(packages, target);
  return join(target, 'usr/lib', TRIPLET);
}
