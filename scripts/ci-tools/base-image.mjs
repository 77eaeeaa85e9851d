/** Builds a substitute for Docker Hub's Node image from Debian's and npm's packages, so that tests need no registry. */
import { appendFile, copyFile, mkdir, writeFile } from 'node:fs/promises';
import { machine } from 'node:os';
import { join } from 'node:path';
import { debianArchive } from '../../libs/engine/support/apt.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';
import { officialNodeFolder } from '../official-node.mjs';
import { fromDebian } from './sources.mjs';

const IMAGE = 'docker.io/library/node:26-bookworm-slim';
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** Debian's slim images omit these too. */
const OMITTED = ['doc', 'info', 'locale', 'man'].map(
  (folder) => `--dpkgopt=path-exclude=/usr/share/${folder}/*`,
);

/**
 * Adds the folder `images` to Buildah's cache entry. It is an image store with a minimal Debian 12 and Node, but without
 * npm.
 *
 * @param {import('./sources.mjs').Tool} buildah
 * @returns {import('./sources.mjs').Tool}
 */
export function withBaseImage(buildah) {
  const install = async (name, { target, entry, shared }) => {
    if (process.getuid() !== 0) throw new Error('building its base image needs root');
    await buildah.install(name, { target, shared });
    const folder = join(shared, 'base-image');
    const root = join(folder, 'debian');
    await mkdir(folder);
    await embedLibraryPath(target, entry, { target: folder, shared });
    await bootstrapDebian(root, { target: folder, shared });
    await addNode(root);
    await importImage(root, target, folder);
  };
  return { ...buildah, install };
}

/** For each `RUN`, Buildah starts a copy of itself from memory, where neither `LD_LIBRARY_PATH` nor `$ORIGIN` helps. */
async function embedLibraryPath(target, entry, folders) {
  await fromDebian('0.14.3', ['patchelf']).install('patchelf', folders);
  const path = ['--force-rpath', '--set-rpath', join(entry, `root/usr/lib/${machine()}-linux-gnu`)];
  await runOrThrow(join(folders.target, 'bin/patchelf'), [
    ...path,
    join(target, 'root/usr/bin/buildah'),
  ]);
}

async function bootstrapDebian(root, folders) {
  await fromDebian('1.3.5', ['mmdebstrap']).install('mmdebstrap', folders);
  const mmdebstrap = join(folders.target, 'bin/mmdebstrap');
  const options = ['--mode=root', '--variant=apt', '--include=libatomic1', '--quiet', ...OMITTED];
  await runWithOwnMounts(mmdebstrap, [...options, 'bookworm', root, await debianArchive()]);
}

async function addNode(root) {
  const folder = await officialNodeFolder();
  await copyFile(join(folder, 'node'), join(root, 'usr/local/bin/node'));
  await appendFile(join(root, 'etc/passwd'), 'node:x:1000:1000::/home/node:/bin/bash\n');
  await appendFile(join(root, 'etc/group'), 'node:x:1000:\n');
}

async function importImage(root, target, folder) {
  const file = join(folder, 'Dockerfile');
  await writeFile(file, `FROM scratch\nCOPY . /\nENV PATH=${PATH}\n`);
  const storage = ['--root', join(target, 'images'), '--runroot', join(folder, 'run')];
  const policy = ['--signature-policy', join(target, 'root/etc/containers/policy.json')];
  const build = ['build', ...policy, '--format=docker', '--file', file, '--tag', IMAGE, root];
  const program = join(target, 'bin/buildah');
  await runWithOwnMounts(program, [...storage, '--storage-driver=overlay', ...build]);
}

/** Even a killed program then leaves no mount behind. */
function runWithOwnMounts(program, args) {
  return runOrThrow('unshare', ['--mount', program, ...args]);
}
