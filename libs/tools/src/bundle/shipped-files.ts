/** Selects the files of a package, or of the project's compiled code, that a copied project ships. */
import { existsSync } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import { basename, join, normalize, relative } from 'node:path';
import type { CopyFilter } from './file-tree.js';
import type { InstalledPackage } from './installed-package.js';
import { FILE_LIST } from './output-folder.js';
import { privateContent } from './private-files.js';

/** What the compiler writes for other tools, and the output of `microcluster deb`. Source maps may contain the source. */
const BUILD_PRODUCT = /\.(?:[cm]?js\.map|d\.[cm]?ts(?:\.map)?|tsbuildinfo|deb)$/;

/** A linked package, such as one of a workspace, is a working folder and not a published archive. */
export function isLinked({ directory }: InstalledPackage): boolean {
  return !directory.includes('/node_modules/');
}

/** The files in a folder of the compiler's output, except the `imported` ones. */
export function compiledFiles(folder: string, imported: ReadonlySet<string>): Promise<string[]> {
  return filesIn(
    folder,
    async (source, isDirectory) =>
      !imported.has(source) &&
      !BUILD_PRODUCT.test(source) &&
      isShippedWorkingFile(source, isDirectory),
  );
}

export interface PackageSelection {
  readonly project: string;
  /** The modules that the programs import. They are always shipped. */
  readonly imported: ReadonlySet<string>;
  /** Whether to ignore the list `files` of a linked package. */
  readonly isWhole: boolean;
}

export async function packageFiles(
  found: InstalledPackage,
  { project, imported, isWhole }: PackageSelection,
): Promise<string[]> {
  const published = isWhole ? undefined : publishedEntries(found);
  const others = await filesIn(found.directory, async (source, isDirectory) => {
    const [entry = ''] = relative(found.directory, source).split('/');
    if (imported.has(source) || source === project) return false;
    // A published package holds no secret of the project, but may contain the keys of its tests.
    if (!isLinked(found)) return entry !== 'node_modules' && entry !== '.git';
    return published?.includes(entry) !== false && isShippedWorkingFile(source, isDirectory);
  });
  return [...imported, ...others];
}

/** @returns the top entries that the list `files` selects, or undefined if it may select any */
function publishedEntries({ files }: InstalledPackage): string[] | undefined {
  const entries = files
    ?.filter((pattern) => !pattern.startsWith('!'))
    .map((pattern) => normalize(`./${pattern}`).split('/')[0] ?? '');
  if (entries === undefined || entries.some((entry) => /[*?[{(]|^\.$/.test(entry)))
    return undefined;
  return [...entries, 'package.json'];
}

/** Leaves out a private file instead of failing, because the project has not asked to ship it. */
const isShippedWorkingFile: CopyFilter = async (source, isDirectory) => {
  const name = basename(source);
  if (name.startsWith('.') || name === 'node_modules') return false;
  if (isDirectory && existsSync(join(source, FILE_LIST))) return false;
  const found = await privateContent(source, isDirectory);
  if (found !== undefined) console.warn(`Warning: Left out ${source}: ${found.reason}.`);
  return found === undefined;
};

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
