/** Recognizes the packages whose binaries a bundler leaves behind. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { findPackage, type InstalledPackage } from './installed-package.js';

/** An addon, a shared library, or the recipe of an addon whose install script has not run. */
const NATIVE_FILE = /\.node$|\.so(\.\d+)*$|^binding\.gyp$/;

/** Includes a package such as sharp or esbuild, which has an optional dependency for each platform. */
export function hasNativeCode({ directory, optionalDependencies }: InstalledPackage): boolean {
  return (
    containsNativeFile(directory) ||
    Object.keys(optionalDependencies)
      .flatMap((name) => findPackage(name, directory) ?? [])
      .some((optional) => optional.cpu.length > 0 || containsNativeFile(optional.directory))
  );
}

function containsNativeFile(folder: string): boolean {
  return readdirSync(folder, { withFileTypes: true }).some((entry) =>
    entry.isDirectory()
      ? !/^(node_modules$|\.)/.test(entry.name) && containsNativeFile(join(folder, entry.name))
      : NATIVE_FILE.test(entry.name),
  );
}
