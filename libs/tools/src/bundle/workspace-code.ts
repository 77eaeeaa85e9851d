/**
 * Recognizes a project whose own code would not run from a copy, because it imports files outside its folder or relies on
 * a bundler's resolution. The build then bundles that code with the linked packages, and copies the installed ones.
 */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { isInside } from '../source-folders.js';
import {
  findPackage,
  isFrameworkPackage,
  isLinked,
  type InstalledPackage,
} from './installed-package.js';
import type { ExternalId } from './keep-imports.js';
import { importKey, type Import, type ModuleGraph, type PackageImport } from './module-graph.js';

export class WorkspaceCode {
  /** The directories of the packages that are never bundled. */
  private readonly external: ReadonlySet<string | undefined>;

  constructor(
    private readonly graph: ModuleGraph,
    external: readonly string[],
  ) {
    this.external = new Set(external.map((name) => findPackage(name, graph.project)?.directory));
  }

  /**
   * @param launchers the paths at which the build replaces a file of the project
   * @returns undefined if the code runs from a copy
   */
  reasonToBundle(launchers: readonly string[]): string | undefined {
    const { project, modules, imports, relativeImports } = this.graph;
    const unsupported = [
      ...relativeImports.filter((it) => this.contains(it.importer) && !this.staysInPackage(it)),
      ...imports.filter((it) => this.contains(it.importer) && lacksExtension(it)),
      ...[...relativeImports, ...imports].filter(
        (it) => this.contains(it.importer) && lacksJsonAttribute(it),
      ),
    ][0];
    if (unsupported !== undefined) {
      return `${relative(project, unsupported.importer)} imports ${unsupported.specifier}`;
    }
    const file = modules.find(
      (it) =>
        this.contains(it) &&
        (/\.(?:[cm]?ts|[jt]sx)$/.test(it) ||
          launchers.includes(relative(project, it)) ||
          (this.graph.packageOf(it) === undefined && !isInside(project, it))),
    );
    return file && `it includes ${relative(project, file)}`;
  }

  /**
   * The packages that the bundled code still loads from `node_modules`. Its chunks share one folder, so a second version
   * of a package is bundled.
   */
  externals(): {
    packages: ReadonlyMap<string, InstalledPackage>;
    externalId: ExternalId;
  } {
    const loadable = this.graph.imports.filter(
      (it) => !this.includes(it.found) && !it.specifier.startsWith('#'),
    );
    const packages = new Map<string, InstalledPackage>();
    const own = loadable.filter(({ importer }) => this.graph.packageOf(importer) === undefined);
    for (const { importer, name, found } of [...own, ...loadable]) {
      if (this.contains(importer) && !packages.has(name)) packages.set(name, found);
    }
    const ids = new Map(
      loadable
        .filter((it) => packages.get(it.name)?.directory === it.found.directory)
        .map((it) => [importKey(it), lacksExtension(it) ? withExtension(it) : it.specifier]),
    );
    return {
      packages,
      externalId: (specifier, importer) => ids.get(importKey({ importer, specifier })),
    };
  }

  private contains(file: string): boolean {
    const owner = this.graph.packageOf(file);
    return owner === undefined || this.includes(owner);
  }

  private includes(found: InstalledPackage): boolean {
    return (
      isLinked(found) && !isFrameworkPackage(found.name) && !this.external.has(found.directory)
    );
  }

  /** Whether Node finds the file by its path alone, inside the importer's package. An optional file may be missing. */
  private staysInPackage({ importer, specifier, isRequire }: Import): boolean {
    const path = resolve(dirname(importer), specifier.replace(/\?.*/, ''));
    const folder = this.graph.packageOf(importer)?.directory ?? this.graph.project;
    const existing = existsSync(path) ? path : dirname(path);
    if (!existsSync(existing)) return true;
    const isMoved = realpathSync(existing) !== existing;
    const isInSamePackage =
      isInside(folder, path) && this.graph.packageOf(path) === this.graph.packageOf(importer);
    return isInSamePackage && !isMoved && (isRequire || isFile(path) || !this.isCompleted(path));
  }

  /** Whether the bundler has found a module by adding or changing an extension. */
  private isCompleted(path: string): boolean {
    return this.graph.modules.some(
      (file) =>
        file.startsWith(`${path}/`) ||
        file.replace(/\.\w+$/, '') === path ||
        file.replace(/\.([cm]?)tsx?$/, '.$1js') === path,
    );
  }
}

/** Without `exports`, Node adds no extension to the path in an `import`. */
function lacksExtension({ specifier, name, found, isRequire }: PackageImport): boolean {
  if (isRequire || found.exports !== undefined || !specifier.startsWith(`${name}/`)) return false;
  return !isFile(join(found.directory, specifier.slice(name.length)));
}

/** Node imports JSON only `with { type: 'json' }`. */
function lacksJsonAttribute({ importer, specifier, isRequire }: Import): boolean {
  if (isRequire || !specifier.endsWith('.json')) return false;
  const [, ...after] = readFileSync(importer, 'utf8').split(specifier);
  return !after.some((code) => /^['"`]\s*(?:with\b|,)/.test(code));
}

/** @returns undefined if Node cannot import the file, which must then be bundled */
function withExtension({ importer, specifier, name, found }: PackageImport): string | undefined {
  try {
    const file = createRequire(importer).resolve(specifier);
    return file.endsWith('js') ? join(name, relative(found.directory, file)) : undefined;
  } catch {
    return undefined;
  }
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}
