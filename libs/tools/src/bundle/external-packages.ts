/** Copies the packages that cannot be bundled into the bundle's `node_modules`. */
import { existsSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { ToolError } from '../tool-error.js';
import type { CopyFilter, FileTree } from './file-tree.js';
import { ancestors, findPackage, type InstalledPackage } from './installed-package.js';
import { rejectPrivateFiles } from './private-files.js';

const PLATFORM = `${process.platform}-${process.arch}`;
export const ENGINE = `@microcluster/engine-${PLATFORM}`;
const KOFFI_BINARY = `@koromix/koffi-${PLATFORM}`;

/** Copies the pinned engine, with its licenses and source. */
export async function copyEngine(
  bundle: FileTree,
  dqlite: InstalledPackage,
): Promise<InstalledPackage> {
  // An installation from a git URL has the engine inside `@microcluster/dqlite`.
  const embedded = join(dqlite.directory, 'dist/pinned-engine');
  const source = findPackage(ENGINE, dqlite.directory)?.directory ?? embedded;
  if (existsSync(source)) await bundle.copy(source, `node_modules/${ENGINE}`, isNotHidden);
  const engine = findPackage(ENGINE, bundle.root);
  if (!existsSync(source) || engine === undefined) {
    throw new ToolError(
      `The pinned engine is not installed. Install the package ${ENGINE}, and do not omit optional dependencies (see docs/install.md#the-pinned-engine).`,
    );
  }
  return engine;
}

const isNotHidden: CopyFilter = (source) => !basename(source).startsWith('.');

/** koffi also ships its C++ source, its manual, and a binary for musl, on which the engine does not run. */
const isKoffiRuntime: CopyFilter = (source, isDirectory) =>
  isDirectory
    ? !/^(doc|musl_.*|node_modules)$/.test(basename(source))
    : /^(LICENSE.*|package\.json|(?!cnoke).*\.(c?js|node))$/.test(basename(source));

/** Copies koffi and its binary for this platform. */
export async function copyKoffi(
  bundle: FileTree,
  dqlite: InstalledPackage,
): Promise<InstalledPackage> {
  const koffi = requirePackage('koffi', dqlite.directory);
  await bundle.copy(koffi.directory, 'node_modules/koffi', isKoffiRuntime);
  const binary = requirePackage(KOFFI_BINARY, koffi.directory);
  await bundle.copy(binary.directory, `node_modules/${KOFFI_BINARY}`, isKoffiRuntime);
  return koffi;
}

/**
 * Lays out packages and their dependencies as npm does: at the top, unless another version is already visible there.
 *
 * @returns the packages by their path in the bundle
 */
export function planPackages(
  names: readonly string[],
  project: string,
): Map<string, InstalledPackage> {
  const plan = new Map(names.map((name) => [slot('.', name), requirePackage(name, project)]));
  // The loop also visits the entries that it adds.
  for (const [path, dependent] of plan) {
    for (const [name, dependency] of dependenciesOf(dependent)) {
      const visible = ancestors(path)
        .map((folder) => plan.get(slot(folder, name)))
        .find((candidate) => candidate !== undefined);
      if (visible?.directory === dependency.directory) continue;
      plan.set(slot(visible === undefined ? '.' : path, name), dependency);
    }
  }
  return plan;
}

/** Copies the packages of a plan. */
export async function copyPackages(
  bundle: FileTree,
  plan: ReadonlyMap<string, InstalledPackage>,
): Promise<void> {
  for (const [path, { directory }] of plan) {
    // A published package may contain the keys of its tests. A linked one is a working folder.
    const isLinked = !directory.includes('/node_modules/');
    await bundle.copy(directory, path, (source, isDirectory) => {
      if (['node_modules', '.git'].includes(relative(directory, source))) return false;
      return isLinked ? rejectPrivateFiles(source, isDirectory) : true;
    });
  }
}

function slot(folder: string, name: string): string {
  return join(folder, 'node_modules', name);
}

/** The dependencies that are installed. npm leaves out optional ones, such as the binaries of other platforms. */
function dependenciesOf(dependent: InstalledPackage): [string, InstalledPackage][] {
  const peers = Object.keys(dependent.peerDependencies).filter(
    (name) => dependent.peerDependenciesMeta[name]?.optional !== true,
  );
  const own = Object.keys({ ...dependent.dependencies, ...dependent.optionalDependencies });
  return [...own, ...peers].flatMap((name) => {
    const found = findPackage(name, dependent.directory);
    return found === undefined ? [] : [[name, found]];
  });
}

/** @throws {ToolError} if the package is not installed */
export function requirePackage(name: string, from: string): InstalledPackage {
  const found = findPackage(name, from);
  if (found !== undefined) return found;
  throw new ToolError(
    `The package ${name} is not installed. Add it to the project's dependencies, and install them.`,
  );
}
