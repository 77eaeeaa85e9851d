/** Rebuilds the installed package from its files, because apt keeps no package file to roll back to. */
import type { Stats } from 'node:fs';
import { copyFile, link, lstat, mkdir, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isChangeable, PRISTINE_FOLDER, updateFolder } from './paths.js';
import { flush, run } from './programs.js';

/** The fields that dpkg adds to those of the package, with their continuation lines. */
const STATUS_FIELDS = /^(Status|Conffiles|Config-Version|Triggers-\w+):.*\n( .*\n)*/gm;
/** A path, and on the next line the place to which it is diverted, if any. */
const LISTED_FILE = /^(\/.*)(?:\n(?:locally diverted|diverted by \S+) to: (.*))?/gm;

/** @param next the package that will replace it */
export async function repack(name: string, target: string, next: string): Promise<void> {
  const root = `${target}.files`;
  const query = (...args: string[]): Promise<string> => run('dpkg-query', args);
  await rm(root, { recursive: true, force: true });
  await mkdir(join(root, 'DEBIAN'), { recursive: true });

  const listed = [...(await query('--listfiles', name)).matchAll(LISTED_FILE)];
  const parents = new Set(listed.map(([, path = '']) => dirname(path)));
  let conffiles = '';
  for (const [, path = '', installed = path] of listed) {
    // dpkg would take an edited conffile for the shipped one, and root must not install what the daemon has written.
    const pristine = join(updateFolder(name), PRISTINE_FOLDER, path);
    const hasPristine = (await lstatIfExists(pristine))?.isFile() ?? false;
    const [source, copy] = [hasPristine ? pristine : installed, join(root, path)];
    const status = await lstatIfExists(source);
    // dpkg's `path-exclude` can drop a file, and an operator can replace a folder with a link.
    if (status === undefined) continue;
    const isFolder = status.isDirectory() || parents.has(path);
    await mkdir(isFolder ? copy : dirname(copy), { recursive: true });
    if (isFolder) continue;
    if (status.isSymbolicLink()) {
      if (status.uid === 0) await symlink(await readlink(source), copy);
    } else if (hasPristine || !isChangeable(path)) await linkOrCopy(source, copy);
    if (hasPristine && path.startsWith('/etc/')) conffiles += `${path}\n`;
  }
  // dpkg would keep the conffiles that the next release adds, although they may be why it fails.
  const known = new Set(listed.map(([, path]) => path));
  for (const path of (await run('dpkg-deb', ['--info', next, 'conffiles'])).match(/^\/.*/gm) ?? [])
    if (!known.has(path) && (await lstatIfExists(path)) === undefined)
      conffiles += `remove-on-upgrade ${path}\n`;

  const control = (await query('--status', name)).replaceAll(STATUS_FIELDS, '');
  await writeFile(join(root, 'DEBIAN/control'), control);
  await writeFile(join(root, 'DEBIAN/conffiles'), conffiles);
  for (const file of (await query('--control-list', name)).match(/.+/g) ?? []) {
    const mode = /(inst|rm)$/.test(file) ? 0o755 : 0o644;
    await writeFile(join(root, 'DEBIAN', file), await query('--control-show', name, file), {
      mode,
    });
  }
  const env = { TMPDIR: dirname(target) };
  await run('dpkg-deb', ['--root-owner-group', '-Znone', '--build', root, target], { env });
  await rm(root, { recursive: true });
  await flush(target, dirname(target));
}

/** A hard link is as good as a copy, because dpkg replaces a file by renaming. */
export function linkOrCopy(source: string, target: string): Promise<void> {
  return link(source, target).catch(() => copyFile(source, target));
}

function lstatIfExists(path: string): Promise<Stats | undefined> {
  return lstat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
    throw error;
  });
}
