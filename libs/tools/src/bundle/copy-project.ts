/** Ships the project's compiled files and its production packages as they are installed. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { isInside } from '../source-folders.js';
import { withCliName } from './bundle-code.js';
import type { FileTree } from './file-tree.js';
import {
  ancestors,
  directoriesWithDependencies,
  isFrameworkPackage,
  isLinked,
  type InstalledPackage,
} from './installed-package.js';
import type { ModuleGraph } from './module-graph.js';
import { layOutPackages, linkPackages, type Requirement } from './package-layout.js';
import { compiledFiles, packageFiles } from './shipped-files.js';

const PACKAGE_MANAGER_FIELD =
  /[dD]ependencies$|^(?:overrides|resolutions|pnpm|workspaces|repository|publishConfig)$/;
/** The part `user:password@` of a URL. A port is not a password, and neither is `${NAME}`. */
const URL_LOGIN =
  /(?<=:\/\/)[^/?#;"\s:[]*:(?!\d+[;?#,]|\$\{\w+\}[@;?#,])[^/"\s@]*@(?:[^/?#;"\s]*@)?/g;

export interface CopyOptions {
  readonly graph: ModuleGraph;
  /** The real paths of the project's programs. */
  readonly entries: readonly string[];
  /** The packages to ship even if the project's modules do not import them. */
  readonly requirements: readonly Requirement[];
  readonly external: readonly string[];
  readonly cliName: string;
}

/** @returns the packages that it has copied */
export async function copyProject(
  bundle: FileTree,
  options: CopyOptions,
): Promise<InstalledPackage[]> {
  const { graph, external, cliName } = options;
  const { project } = graph;
  // The compiler copies a manifest that the code imports.
  const isManifest = (file: string, owner?: InstalledPackage): boolean =>
    basename(file) === 'package.json' &&
    (dirname(file) === (owner?.directory ?? project) || graph.modules.includes(file));
  const copy = async (file: string, path: string, owner?: InstalledPackage): Promise<void> => {
    if (owner !== undefined && isFrameworkPackage(owner.name) && file.endsWith('.js')) {
      await bundle.write(path, withCliName(await readFile(file, 'utf8'), cliName));
    } else if ((owner === undefined || isLinked(owner)) && isManifest(file, owner)) {
      await bundle.write(path, await withoutCredentials(file));
    } else {
      await bundle.copy(file, path);
    }
  };
  for (const file of await ownFiles(options)) await copy(file, relative(project, file));

  const imported = graph
    .importsOf(undefined)
    .filter(({ importer }) => isInside(project, importer))
    .map(({ importer, name, found }) => ({
      folder: dirname(relative(project, importer)),
      name,
      found,
    }));
  const layout = layOutPackages(graph, [...options.requirements, ...imported]);
  // Link first, so that a package's files replace those of an asset that overlaps it.
  await linkPackages(bundle, layout);
  const whole = directoriesWithDependencies(external, project);
  for (const [folder, found] of layout.copies) {
    const files = await packageFiles(found, {
      project,
      imported: new Set(graph.modulesOf(found)),
      isWhole: whole.has(found.directory) && !isFrameworkPackage(found.name),
    });
    for (const file of files)
      await copy(file, join(folder, relative(found.directory, file)), found);
  }
  return [...layout.copies.values()];
}

/** The imported modules, the manifests that set their type, and the files beside the programs, such as workers. */
async function ownFiles({ graph, entries }: CopyOptions): Promise<string[]> {
  const modules = graph.modulesOf(undefined);
  const manifests = modules
    .flatMap((file) => ancestors(dirname(file)))
    .map((folder) => join(folder, 'package.json'));
  const files = new Set([join(graph.project, 'package.json'), ...manifests, ...modules]);
  for (const folder of new Set(entries.map((entry) => dirname(entry)))) {
    if (!folder.startsWith(`${graph.project}/`)) continue;
    for (const file of await compiledFiles(folder, files)) files.add(file);
  }
  return [...files].filter((file) => isInside(graph.project, file) && existsSync(file));
}

/**
 * An unpublished manifest may have tokens in its scripts, and passwords in any URL. In a URL that the package manager
 * reads, the user name may be a token too.
 */
async function withoutCredentials(file: string): Promise<string> {
  const text = legacyHookDecode(await readFile(file));
  const manifest = { ...JSON.parse(text), scripts: undefined };
  for (const field of Object.keys(manifest).filter((it) => PACKAGE_MANAGER_FIELD.test(it))) {
    const value = JSON.stringify(manifest[field]);
    manifest[field] = JSON.parse(value.replaceAll(/(?<=:\/\/)[^/@"\s]+@/g, ''));
  }
  const json = JSON.stringify(manifest, undefined, 2);
  const cleaned = json.replaceAll(URL_LOGIN, '');
  // The application may read the other fields.
  if (cleaned !== json) console.warn(`Warning: Removed the credentials from the URLs in ${file}.`);
  return `${cleaned}\n`;
}
