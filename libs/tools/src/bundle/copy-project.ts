/** Ships the project's compiled files and its production packages as they are installed. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { withCliName } from './bundle-code.js';
import type { FileTree } from './file-tree.js';
import {
  ancestors,
  findPackage,
  isFrameworkPackage,
  type InstalledPackage,
} from './installed-package.js';
import type { ModuleGraph } from './module-graph.js';
import { layOutPackages, requirementsOf, type Layout } from './package-layout.js';
import { compiledFiles, isLinked, packageFiles } from './shipped-files.js';

export interface CopyOptions {
  readonly graph: ModuleGraph;
  /** The real paths of the project's programs. */
  readonly entries: readonly string[];
  /** The packages to ship even if no import names them. */
  readonly declared: readonly string[];
  readonly external: readonly string[];
  /** The engine's loader, which the checks of the engine load from the root of the bundle. */
  readonly koffi: InstalledPackage;
  readonly cliName: string;
}

export interface CopiedProject {
  /** The real path that corresponds to the root of the bundle: the project, unless a relative import leaves it. */
  readonly base: string;
  readonly packages: readonly InstalledPackage[];
}

export async function copyProject(bundle: FileTree, options: CopyOptions): Promise<CopiedProject> {
  const { graph, external, cliName } = options;
  const own = await ownFiles(options);
  const fixed = [graph.project, ...immovablePackages(graph)];
  const base = commonFolder(graph.project, [...fixed, ...own]);
  for (const file of own) await bundle.copy(file, relative(base, file));

  const { copies, links } = planLayout(options, base, fixed);
  const packages = [...copies].filter(([, { directory }]) => directory !== graph.project);
  for (const [folder, found] of packages) {
    const imported = new Set(graph.modulesOf(found));
    const isWhole = external.includes(found.name);
    for (const file of await packageFiles(found, { project: graph.project, imported, isWhole })) {
      const path = join(folder, relative(found.directory, file));
      if (isFrameworkPackage(found.name) && file.endsWith('.js')) {
        await bundle.write(path, withCliName(await readFile(file, 'utf8'), cliName));
      } else {
        await bundle.copy(file, path);
      }
    }
  }
  for (const [path, target] of links) await bundle.link(target, path);
  return { base, packages: packages.map(([, found]) => found) };
}

/** The imported modules, the manifests that set their type, and the files beside the programs, such as workers. */
async function ownFiles({ graph, entries }: CopyOptions): Promise<string[]> {
  const modules = graph.modulesOf(undefined);
  const manifests = modules.flatMap(
    (file) =>
      ancestors(dirname(file))
        .map((folder) => join(folder, 'package.json'))
        .find((path) => existsSync(path)) ?? [],
  );
  const files = [join(graph.project, 'package.json'), ...manifests, ...modules];
  for (const folder of new Set(entries.map((entry) => dirname(entry)))) {
    if (folder !== graph.project) files.push(...(await compiledFiles(folder, new Set(modules))));
  }
  return [...new Set(files)];
}

/**
 * The folders of the linked packages that would not work in `node_modules`: Node strips no types there, and a relative
 * import between two packages would find nothing.
 */
function immovablePackages(graph: ModuleGraph): string[] {
  const typed = graph.modules.filter((file) => /\.[cm]?ts$/.test(file));
  const related = graph.parentImports.filter(
    ([importer, path]) => graph.packageOf(importer) !== graph.packageOf(path),
  );
  return [...typed, ...related.flat()]
    .flatMap((file) => graph.packageOf(file) ?? [])
    .filter((found) => isLinked(found))
    .map(({ directory }) => directory);
}

function commonFolder(project: string, paths: readonly string[]): string {
  const containsAll = (folder: string): boolean =>
    paths.every((path) => ancestors(path).includes(folder));
  return ancestors(project).find((folder) => containsAll(folder)) ?? '/';
}

function planLayout(options: CopyOptions, base: string, fixed: readonly string[]): Layout {
  const { graph, declared, external, koffi } = options;
  const pathOf = (folder: string): string => relative(base, folder) || '.';
  return layOutPackages({
    base,
    requirements: [
      { folder: '.', name: 'koffi', found: findPackage('koffi', base) ?? koffi },
      ...requirementsOf([...declared, ...external], graph.project, pathOf(graph.project)),
      ...graph
        .importsOf(undefined)
        .map(({ importer, name, found }) => ({ folder: pathOf(dirname(importer)), name, found })),
    ],
    fixed: new Map(fixed.map((folder) => [folder, pathOf(folder)])),
    importsOf: (dependent) => graph.importsOf(dependent).map(({ name }) => name),
  });
}
