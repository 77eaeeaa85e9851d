/** Copies the pinned engine and its loader, koffi, into the bundle's `node_modules`. */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ToolError } from '../tool-error.js';
import type { CopyFilter, FileTree } from './file-tree.js';
import { findPackage, requirePackage, type InstalledPackage } from './installed-package.js';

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
      `The pinned engine is not installed. Install the package ${ENGINE}, and do not omit optional dependencies. ` +
        `If the project has a vendor folder, run "npm run pack -- DIR" in a clone of the framework on ${PLATFORM}, ` +
        'copy the engine from DIR to vendor, and run "npm install --save-optional ./vendor/microcluster-engine-*.tgz".',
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
