/** Arranges packages in `node_modules` folders, so that each import finds the same package as in the project. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isInside } from '../source-folders.js';
import type { FileTree } from './file-tree.js';
import {
  ancestors,
  findPackage,
  isFrameworkPackage,
  isLinked,
  productionNames,
  type InstalledPackage,
} from './installed-package.js';
import type { ModuleGraph } from './module-graph.js';

/** A package that the modules in a folder of the bundle must find by a name. */
export interface Requirement {
  readonly folder: string;
  readonly name: string;
  readonly found: InstalledPackage;
}

interface ResolvedRequirement extends Requirement {
  /** The path of the package's copy in the bundle. */
  readonly copy: string;
}

/** All paths are relative to the bundle. */
export interface Layout {
  /** Each package has one copy, so Node loads it as often as in the project. */
  readonly copies: ReadonlyMap<string, InstalledPackage>;
  /** The copy to which each link points. A link serves a dependent that cannot see that copy. */
  readonly links: ReadonlyMap<string, string>;
  readonly resolved: readonly ResolvedRequirement[];
}

/** Includes the installed optional peers, because a library enables features if it finds them. */
export function layOutPackages(graph: ModuleGraph, requirements: readonly Requirement[]): Layout {
  const copies = new Map<string, InstalledPackage>();
  const links = new Map<string, string>();
  // A workspace may let a package import the project by its name.
  const copyOf = new Map([[graph.project, '.']]);
  const directoryAt = new Map<string, string>();
  const queue = [...requirements];
  // The loop also visits the entries that it adds.
  for (const { folder, name, found } of queue) {
    const { directory } = found;
    const visible = ancestors(folder)
      .map((parent) => directoryAt.get(join(parent, 'node_modules', name)))
      .find((candidate) => candidate !== undefined);
    if (visible === directory) continue;
    // Reserve the top folder for the version that is there in the project.
    const isHoisted =
      (visible ?? findPackage(name, graph.project)?.directory ?? directory) === directory;
    const path = join(isHoisted ? '.' : folder, 'node_modules', name);
    const copy = copyOf.get(directory) ?? ownPath(found, graph.project) ?? path;
    directoryAt.set(path, directory);
    if (copy !== path) links.set(path, copy);
    if (copyOf.has(directory)) continue;
    copyOf.set(directory, copy);
    copies.set(copy, found);
    // A package may import more than its manifest declares.
    const names = [...productionNames(found), ...graph.importsOf(found).map((it) => it.name)];
    queue.push(...requirementsOf(names, directory, copy));
  }
  const resolved = queue.map((it) => ({ ...it, copy: copyOf.get(it.found.directory) ?? '.' }));
  return { copies, links, resolved };
}

/** Creates the layout's links, and one more wherever another package, such as one in an asset, hides the required copy. */
export async function linkPackages(
  bundle: FileTree,
  { copies, links, resolved }: Layout,
): Promise<void> {
  for (const [path, target] of links) await bundle.link(target, path);
  const copyAt = new Map(links);
  for (const copy of copies.keys()) copyAt.set(copy, copy);
  const isHidden = ({ folder, name, copy }: ResolvedRequirement): boolean => {
    const nearest = ancestors(folder)
      .map((parent) => join(parent, 'node_modules', name))
      .find((path) => copyAt.has(path) || existsSync(join(bundle.root, path)));
    return nearest !== undefined && copyAt.get(nearest) !== copy;
  };
  let unlinked = resolved;
  // Search again after each link, because the link and the files that it moves may hide another copy.
  for (let next = unlinked.find(isHidden); next !== undefined; next = unlinked.find(isHidden)) {
    const path = join(next.folder, 'node_modules', next.name);
    if (!copyAt.has(path)) {
      await bundle.link(next.copy, path);
      copyAt.set(path, next.copy);
    }
    unlinked = unlinked.toSpliced(unlinked.indexOf(next), 1);
  }
}

/** A linked package inside the project keeps its path, at which the project's `assets` are copied too. */
function ownPath(found: InstalledPackage, project: string): string | undefined {
  const isOwn = isLinked(found) && isInside(project, found.directory);
  return isOwn && !isFrameworkPackage(found.name) ? relative(project, found.directory) : undefined;
}

/**
 * Skips a package that is not installed, such as the binary of another platform.
 *
 * @param from the real path of the dependent
 * @param folder its path in the bundle
 */
export function requirementsOf(
  names: readonly string[],
  from: string,
  folder: string,
): Requirement[] {
  return [...new Set(names)].flatMap((name) => {
    const found = findPackage(name, from);
    return found === undefined ? [] : { folder, name, found };
  });
}
