/** Finds installed npm packages. Node's resolver cannot, because `exports` may hide a package's manifest. */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { z } from 'zod';
import { ToolError } from '../tool-error.js';

const versions = z.record(z.string(), z.string()).catch({});

export const dependenciesSchema = z.object({
  dependencies: versions,
  devDependencies: versions,
  optionalDependencies: versions,
  peerDependencies: versions,
});

const manifestSchema = dependenciesSchema.extend({
  name: z.string(),
  version: z.string().catch(''),
  license: z.string().optional().catch(undefined),
  exports: z.unknown().optional(),
  files: z.array(z.string()).optional().catch(undefined),
});

export type Dependencies = z.infer<typeof dependenciesSchema>;

export interface InstalledPackage extends z.infer<typeof manifestSchema> {
  /** The real path, from which Node resolves the package's own dependencies. */
  readonly directory: string;
}

/** The package that a module in the folder `from` gets when it imports `name`. */
export function findPackage(name: string, from: string): InstalledPackage | undefined {
  const folders = ancestors(from).map((folder) => join(folder, 'node_modules', name));
  return firstPackage(folders) ?? generatedPackage(name, folders);
}

/** @throws {ToolError} if the package is not installed */
export function requirePackage(name: string, from: string): InstalledPackage {
  const found = findPackage(name, from);
  if (found !== undefined) return found;
  throw new ToolError(
    `The package ${name} is not installed. Add it to the project's dependencies, and install them.`,
  );
}

/** The package that contains `file`. */
export function packageOf(file: string): InstalledPackage | undefined {
  return firstPackage(ancestors(dirname(file)));
}

/** The names of the packages that may be loaded in production, including optional ones. */
export function productionNames(manifest: Dependencies): string[] {
  const { dependencies, optionalDependencies, peerDependencies } = manifest;
  return Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies });
}

/** The directories of the packages `names`, and of all that they may load in production. */
export function directoriesWithDependencies(names: readonly string[], from: string): Set<string> {
  const directories = new Set<string>();
  const queue = names.map((name) => findPackage(name, from));
  // The loop also visits the entries that it adds.
  for (const found of queue) {
    if (found === undefined || directories.has(found.directory)) continue;
    directories.add(found.directory);
    queue.push(...productionNames(found).map((name) => findPackage(name, found.directory)));
  }
  return directories;
}

/** A linked package, such as one of a workspace, is a working folder and not a published archive. */
export function isLinked({ directory }: InstalledPackage): boolean {
  return !directory.includes('/node_modules/');
}

export function isFrameworkPackage(name: string): boolean {
  return name.startsWith('@microcluster/');
}

/** `folder` and its parents, nearest first. */
export function ancestors(folder: string): string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...ancestors(parent)];
}

function firstPackage(folders: readonly string[]): InstalledPackage | undefined {
  for (const folder of folders) {
    const path = join(folder, 'package.json');
    if (!existsSync(path)) continue;
    // Skip a manifest without a name, which only sets the module type of a subfolder.
    const { data } = manifestSchema.safeParse(JSON.parse(legacyHookDecode(readFileSync(path))));
    if (data !== undefined) return { ...data, directory: realpathSync(folder) };
  }
  return undefined;
}

/** Node also loads from a folder without a manifest, such as a code generator's `node_modules/.prisma`. */
function generatedPackage(name: string, folders: readonly string[]): InstalledPackage | undefined {
  const folder = folders.find((candidate) => existsSync(candidate));
  if (folder === undefined) return undefined;
  return { ...manifestSchema.parse({ name }), directory: realpathSync(folder) };
}
