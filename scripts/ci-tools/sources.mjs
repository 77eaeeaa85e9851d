/** Unpacks a tool from conda-forge, Debian or npm into a folder. Every download has the deadline of `runOrThrow`. */
import { mkdir, rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PrivateApt } from '../../libs/engine/support/apt.mjs';
import { hasProgram, runOrThrow } from '../../libs/engine/support/run.mjs';

/**
 * @typedef {object} Tool
 * @property {string} version
 * @property {readonly string[]} programs what `install` puts into `bin`
 * @property {(name: string, folders: {target: string, entry: string, shared: string}) => Promise<void>} install
 *   fills `target`, which is then renamed to `entry`. All tools of one run keep their package lists in `shared`.
 */

/**
 * Programs from conda-forge. Their package's other files and its dependencies are left out.
 *
 * @param {string} version
 * @param {readonly string[]} programs
 * @param {readonly string[]} [keptFolders] for dynamically linked programs: installs the dependencies, and keeps these folders
 * @returns {Tool}
 */
export function fromConda(version, programs, keptFolders = []) {
  const install = async (name, { target, shared }) => {
    if (!(await hasProgram('micromamba'))) {
      throw new Error(
        'micromamba is not on the PATH. Install it, and run this command again: ' +
          'https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html',
      );
    }
    const prefix = join(shared, name);
    const folders = ['--root-prefix', join(shared, 'micromamba'), '--prefix', prefix];
    const channel = ['--override-channels', '--channel', 'conda-forge'];
    const dependencies = keptFolders.length === 0 ? ['--no-deps'] : [];
    const options = ['--yes', '--quiet', ...dependencies, ...folders, ...channel];
    await runOrThrow('micromamba', ['create', ...options, `${name}==${version}`]);
    await mkdir(join(target, 'bin'));
    for (const path of [...programs.map((program) => join('bin', program)), ...keptFolders]) {
      await rename(join(prefix, path), join(target, path));
    }
  };
  return { version, programs, install };
}

/** Runs the unpacked program of the same name, with the unpacked programs, libraries and Perl modules. */
const launcher = (folder) => `#!/bin/sh
root="$(dirname "$(readlink -f "$0")")/../root"
libraries="$root/usr/lib/$(uname -m)-linux-gnu"
export PATH="$PATH:$root/usr/bin:$root/bin"
export LD_LIBRARY_PATH="$libraries:$root/lib/$(uname -m)-linux-gnu:$root/usr/lib:$root/usr/lib/man-db"
export PERL5LIB="$root/usr/share/perl5:$libraries/perl5/5.36"
exec "$root/${folder}/$(basename "$0")" "$@"
`;

/** One apt for each run, because it takes seconds to fetch the package lists. */
const apts = new Map();

/** Unpacks packages of Debian 12 into the folder `root` of `target`, with the dependencies that this machine lacks. */
export async function unpackDebian(packages, { target, shared }) {
  if (!(await hasProgram('apt-get'))) throw new Error('it needs Debian 12');
  if (!apts.has(shared)) apts.set(shared, await PrivateApt.open(join(shared, 'apt')));
  await apts.get(shared).unpackWithDependencies(packages, join(target, 'root'));
}

/**
 * A package of Debian 12, with the dependencies that this machine lacks.
 *
 * @returns {Tool}
 */
export function fromDebian(version, programs, folder = 'usr/bin') {
  const install = async (name, { target, shared }) => {
    await unpackDebian([`${name}=${version}*`], { target, shared });
    await mkdir(join(target, 'bin'), { recursive: true });
    for (const program of programs) {
      await writeFile(join(target, 'bin', program), launcher(folder), { mode: 0o755 });
    }
  };
  // The version names a folder, and the colon after an epoch would split the launcher's search paths.
  return { version: version.replace(/^\d+:/, ''), programs, install };
}

/**
 * An npm package. Put the folder of the program first on the PATH to run it.
 *
 * @param {string} specifier such as `npm@12.2.3`
 * @param {string} program a name under which only this tool has the package's executable
 * @returns {Tool}
 */
export function fromNpm(specifier, program) {
  const [name, version] = specifier.split('@');
  const install = async (_, { target }) => {
    await runOrThrow('npm', ['install', '--prefix', target, '--ignore-scripts', specifier]);
    await symlink('node_modules/.bin', join(target, 'bin'));
    if (program !== name) await symlink(name, join(target, 'bin', program));
  };
  return { version, programs: [program], install };
}
