/** Adds the project's own files, such as units and defaults in `/etc`, to a Debian package. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, readdir, readFile, realpath, stat, symlink } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import type { CopyFilter, FileTree } from '../bundle/file-tree.js';
import { rejectPrivateFiles } from '../bundle/private-files.js';
import { ToolError } from '../tool-error.js';
import { shellSyntaxError } from './dpkg.js';

export const UNIT_FOLDER = 'usr/lib/systemd/system';
const CONTROL_FOLDER = 'DEBIAN';
const SCRIPTS = ['preinst', 'postinst', 'prerm', 'postrm'] as const;
const UNIT = /\.(service|socket|timer|path|target|mount|automount|swap)$/;
/** The characters of systemd's unit names. The maintainer scripts put these names in single quotes. */
const PLAIN_NAME = /^\w[\w:.@\\-]*$/;
/** On Debian 12 and later, these folders are links to the same names in `/usr`. */
const MERGED_INTO_USR = /^(?=(bin|sbin|lib|lib64)(\/|$))/;

export type ScriptName = (typeof SCRIPTS)[number];

/** What the maintainer scripts must know about the project's files. The lists have file names. */
export interface SystemFiles {
  readonly units: readonly string[];
  readonly sysusers: readonly string[];
  readonly tmpfiles: readonly string[];
  /** Changes if any of the files does. */
  readonly checksum: string;
  /** The project's own maintainer scripts. */
  readonly steps: Partial<Record<ScriptName, string>>;
}

export interface SystemFolder {
  /** The real path of the project. */
  readonly project: string;
  /** The folder that corresponds to `/`, relative to the project. */
  readonly folder: string | undefined;
  /** The name of the package. */
  readonly name: string;
}

/**
 * @param root already has all the files that the framework ships
 * @throws {ToolError} if the package cannot contain one of the files
 */
export async function addSystemFiles(root: FileTree, source: SystemFolder): Promise<SystemFiles> {
  const ours = new Set(await root.files());
  const steps = source.folder === undefined ? {} : await copyFolder(root, source, source.folder);
  const added = (await root.files()).filter((file) => !ours.has(file));
  const hash = createHash('sha256');
  for (const file of added) {
    const content = await readFile(join(root.root, file));
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return {
    units: await namesIn(root, added, UNIT_FOLDER, UNIT),
    sysusers: await namesIn(root, added, 'usr/lib/sysusers.d', /\.conf$/),
    tmpfiles: await namesIn(root, added, 'usr/lib/tmpfiles.d', /\.conf$/),
    checksum: hash.digest('hex'),
    steps,
  };
}

async function copyFolder(
  root: FileTree,
  { project, name }: SystemFolder,
  folder: string,
): Promise<SystemFiles['steps']> {
  const top = join(project, folder);
  if (!existsSync(top) || !(await stat(top)).isDirectory()) {
    throw new ToolError(
      `${folder} is not a folder. Create it, or correct "microcluster.system" in package.json.`,
    );
  }
  const realTop = await realpath(top);
  const steps: SystemFiles['steps'] = {};
  const installedPath = (path: string): string => path.replace(MERGED_INTO_USR, 'usr/');

  const accept: CopyFilter = async (source, isDirectory) => {
    const real = await realpath(source);
    const path = installedPath(relative(top, source));
    const reject = (reason: string): ToolError =>
      new ToolError(`Cannot include ${relative(project, source)}: ${reason}.`);
    if (!real.startsWith(`${project}/`)) {
      throw reject(`it is a link to ${real}, outside the project. Copy that into the project`);
    }
    await rejectPrivateFiles(source, isDirectory);
    if (path === CONTROL_FOLDER && isDirectory) return true;
    if (dirname(path) === CONTROL_FOLDER) {
      const script = SCRIPTS.find((known) => known === basename(path) && !isDirectory);
      if (script === undefined) throw reject(`that folder can have only ${SCRIPTS.join(', ')}`);
      steps[script] = await readSteps(source, reject);
      return false;
    }
    const problem = locationProblem(path, isDirectory, name);
    if (problem !== undefined) throw reject(problem);
    const existing = await stat(join(root.root, path)).catch(() => undefined);
    if (existing !== undefined && !(isDirectory && existing.isDirectory())) {
      const advice = UNIT.test(path) ? `Add a drop-in to /${path}.d instead` : 'Rename it';
      throw reject(`the package already has /${path}. ${advice}`);
    }
    // Keep a link to another of these files, because systemd ignores a copy in a folder such as NAME.wants.
    if (!isDirectory && real.startsWith(`${realTop}/`) && (await lstat(source)).isSymbolicLink()) {
      const target = relative(dirname(path), installedPath(relative(realTop, real)));
      await symlink(target, join((await root.folder(dirname(path))).root, basename(path)));
      return false;
    }
    return true;
  };

  for (const entry of (await readdir(top)).toSorted()) {
    await root.copy(join(top, entry), installedPath(entry), accept);
  }
  return steps;
}

/** @param path relative to `/` */
function locationProblem(path: string, isDirectory: boolean, name: string): string | undefined {
  if (!/^(etc|opt|srv|usr|var)\//.test(isDirectory ? `${path}/` : path)) {
    return `the package would install it as /${path}. Move it into etc, opt, srv, usr, var or ${CONTROL_FOLDER}`;
  }
  if (/\p{Cc}/u.test(path)) return 'its name has a control character. Rename it';
  if (path === `var/lib/${name}`) {
    return 'that is the state directory, which only the daemon may write. Choose another folder';
  }
  if (path === `etc/${name}/secret` || path === `etc/${name}/s3-credentials`) {
    return 'every cluster needs its own credentials. Install them on each machine separately';
  }
  if (path.startsWith('etc/systemd/system/')) {
    return `/etc/systemd/system belongs to the operator. Move it to ${UNIT_FOLDER}`;
  }
  return undefined;
}

async function readSteps(file: string, reject: (reason: string) => ToolError): Promise<string> {
  const text = new TextDecoder().decode(await readFile(file)).replaceAll('\r\n', '\n');
  if (/^#!(?! ?(\/usr)?\/bin\/(env )?sh\b)/.test(text)) {
    throw reject('it becomes part of a script for /bin/sh. Begin it with #!/bin/sh');
  }
  // The steps run in a subshell, whose end an unterminated here-document would hide.
  const error = shellSyntaxError(`(:; ${text}\n)`);
  if (error !== undefined) throw reject(`/bin/sh cannot parse it: ${error}`);
  return text.replace(/^#!.*/, '').trim();
}

/** The names of the files directly in `folder`. A link is only an alias, so it is left out. */
async function namesIn(
  root: FileTree,
  files: readonly string[],
  folder: string,
  suffix: RegExp,
): Promise<string[]> {
  const names: string[] = [];
  for (const file of files.filter((path) => dirname(path) === folder && suffix.test(path))) {
    if (!PLAIN_NAME.test(basename(file))) {
      throw new ToolError(
        `Cannot include /${file}: use only letters, digits, dots, hyphens and underscores in its name.`,
      );
    }
    if ((await lstat(join(root.root, file))).isFile()) names.push(basename(file));
  }
  return names;
}
