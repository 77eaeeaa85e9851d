/** Selects the files of a package, or of the project's compiled code, that a copied project ships. */
import { existsSync } from 'node:fs';
import { open, readdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import type { CopyFilter } from './file-tree.js';
import { isFrameworkPackage, isLinked, type InstalledPackage } from './installed-package.js';
import { FILE_LIST } from './output-folder.js';
import { isStateDirectory, secretIn } from './private-files.js';

/** What the compiler writes for other tools, and the output of `microcluster deb`. Source maps may contain the source. */
const BUILD_PRODUCT =
  /\.(?:[cm]?js\.map|d\.[cm]?ts(?:\.map)?|tsbuildinfo|deb)$|_\d[\w.+~]*\.update$/;
/** The secrets, credentials and backups that a generated project keeps out of Git. */
const PRIVATE_NAME =
  /^(?:secret|s3-credentials|backup-key.*\.txt)$|\.(?:env|key|token|mcb|mcb\.age)$/;
/** Yarn 1 installs a local package with these, although npm would not publish them. */
const UNPUBLISHED_ENTRY = /^(?:node_modules|\.git|\.npmrc)$/;
/** Yarn 1 installs these too, but a published package may read its own. */
const SETTINGS_FILE = /^\.env(?:\.(?!example$|sample$).*)?$/;

/** The files in a folder of the compiler's output, except those that are `selected` already. */
export function compiledFiles(folder: string, selected: ReadonlySet<string>): Promise<string[]> {
  return filesIn(
    folder,
    async (source, isDirectory) =>
      !selected.has(source) &&
      !BUILD_PRODUCT.test(source) &&
      !isHidden(source) &&
      isShippedWorkingFile(source, isDirectory),
  );
}

export interface PackageSelection {
  readonly project: string;
  /** The modules that the programs import. They are always shipped. */
  readonly imported: ReadonlySet<string>;
  /** Whether to ship the package's files whatever their names are, and whatever its list `files` says. */
  readonly isWhole: boolean;
}

export async function packageFiles(
  found: InstalledPackage,
  { project, imported, isWhole }: PackageSelection,
): Promise<string[]> {
  const { name, directory, files } = found;
  const required = new Set([join(directory, 'package.json'), ...imported]);
  if (isLinked(found) && !isFrameworkPackage(name) && !isWhole && files === undefined) {
    console.log(`Copying all of ${directory}. To ship less, list "files" in its package.json.`);
  }
  const others = await filesIn(directory, async (source, isDirectory) => {
    const path = relative(directory, source);
    if (required.has(source) || source === project || UNPUBLISHED_ENTRY.test(path)) return false;
    if (SETTINGS_FILE.test(path) && (!isWhole || isLinked(found))) return false;
    // A published package holds no secret of the project, but may contain the keys of its tests.
    if (!isLinked(found)) return true;
    const isListed = isDirectory || files === undefined || isSelectedBy(files, path);
    return (
      (isWhole || (isListed && !isHidden(source))) &&
      isShippedWorkingFile(source, isDirectory, isWhole)
    );
  });
  return [...[...required].filter((file) => existsSync(file)), ...others];
}

/** Applies a manifest's list `files`: a pattern selects a file or its folder, and the last match decides. */
function isSelectedBy(patterns: readonly string[], path: string): boolean {
  const decisive = patterns.findLast((pattern) => {
    const glob = pattern.replace(/^!?(?:\.?\/)?/, '').replace(/\/$/, '');
    const source = glob
      .replaceAll(/[.+^$()|[\]\\]/g, '\\$&')
      .replaceAll(/\{([^}]*)\}/g, (_, choices: string) => `(${choices.replaceAll(',', '|')})`)
      .replaceAll(/\*\*\/?|[*?]/g, (wildcard) => WILDCARDS[wildcard] ?? '.*');
    // An exclusion without a folder applies in every folder.
    const start = /^![^/]*$/.test(pattern) ? '(^|/)' : '^';
    return glob === '.' || new RegExp(`${start}${source}(/|$)`).test(path);
  });
  return decisive?.startsWith('!') === false;
}

const WILDCARDS: Readonly<Record<string, string>> = { '**/': '(.*/)?', '*': '[^/]*', '?': '[^/]' };

function isHidden(source: string): boolean {
  return /^(?:\.(?!well-known$)|node_modules$)/.test(basename(source));
}

/** Leaves out a private file instead of failing, because the project has not asked to ship it. */
async function isShippedWorkingFile(
  source: string,
  isDirectory: boolean,
  allowsAnyName = false,
): Promise<boolean> {
  if (isDirectory && existsSync(join(source, FILE_LIST))) return false;
  const reason = await privateReason(source, isDirectory, allowsAnyName).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EACCES') throw error;
      return 'it is not readable';
    },
  );
  if (reason !== undefined) console.warn(`Warning: Left out ${source}: ${reason}.`);
  return reason === undefined;
}

async function privateReason(
  source: string,
  isDirectory: boolean,
  allowsAnyName: boolean,
): Promise<string | undefined> {
  const state = [source, dirname(source)].find((folder) => isStateDirectory(folder));
  if (state !== undefined) return `${state} is a state directory`;
  // Throws if only another user can read it, as in a container's volume.
  await (await open(source)).close();
  if (isDirectory) return undefined;
  const kind = await secretIn(source);
  if (kind !== undefined) return `it contains ${kind}`;
  return !allowsAnyName && PRIVATE_NAME.test(basename(source))
    ? 'its name is that of a secret or a backup'
    : undefined;
}

/** Follows links. Skips broken and circular ones, sockets and devices. */
async function filesIn(
  folder: string,
  filter: CopyFilter,
  parents: readonly string[] = [],
): Promise<string[]> {
  const real = await realpath(folder);
  if (parents.some((parent) => `${parent}/`.startsWith(`${real}/`))) return [];
  const files: string[] = [];
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    const kind = entry.isSymbolicLink() ? await stat(path).catch(() => entry) : entry;
    if (!(kind.isFile() || kind.isDirectory()) || !(await filter(path, kind.isDirectory())))
      continue;
    files.push(...(kind.isFile() ? [path] : await filesIn(path, filter, [...parents, real])));
  }
  return files;
}
