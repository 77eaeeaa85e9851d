/** Finds the modules and the packages that the project's programs import. */
import { isBuiltin } from 'node:module';
import { dirname, isAbsolute, join } from 'node:path';
import type { Plugin } from 'rolldown';
import { scan } from 'rolldown/experimental';
import { findPackage, type InstalledPackage } from './installed-package.js';

/** Captures the package's name in a specifier that is neither a path, a URL nor a subpath import. */
const PACKAGE_SPECIFIER = /^(?!\.\.?(?:\/|$))((?:@[^/]+\/)?[^/#:@]+)(?:\/|$)/;
const PATH_TO_PACKAGES = /^(?:\.\.?\/)+node_modules\//;

export interface PackageImport {
  readonly importer: string;
  /** The name in the import, which differs from the package's own name if it is an alias. */
  readonly name: string;
  readonly found: InstalledPackage;
}

/**
 * All paths are real paths. The modules and the imports are sorted, so that a build is reproducible. In place of a
 * package, `undefined` stands for the project's own code, which includes the files that it imports from other folders.
 */
export class ModuleGraph {
  /** The package of each path that has been looked up. */
  private readonly owners: Map<string, InstalledPackage | undefined>;

  constructor(
    readonly project: string,
    readonly modules: readonly string[],
    readonly imports: readonly PackageImport[],
    /** The imports that begin with `../`, as pairs of the importer and the imported path. */
    readonly parentImports: readonly (readonly [string, string])[],
  ) {
    this.owners = new Map(imports.map(({ found }) => [found.directory, found]));
    this.owners.set(project, undefined).set('/', undefined);
  }

  packageOf(path: string): InstalledPackage | undefined {
    if (!this.owners.has(path)) this.owners.set(path, this.packageOf(dirname(path)));
    return this.owners.get(path);
  }

  modulesOf(owner: InstalledPackage | undefined): string[] {
    return this.modules.filter((file) => this.packageOf(file)?.directory === owner?.directory);
  }

  importsOf(owner: InstalledPackage | undefined): PackageImport[] {
    return this.imports.filter(
      ({ importer }) => this.packageOf(importer)?.directory === owner?.directory,
    );
  }
}

/** @param external the packages whose modules are not read */
export async function readModuleGraph(
  project: string,
  entries: readonly string[],
  external: readonly string[],
): Promise<ModuleGraph> {
  const modules = new Set<string>();
  const imports: PackageImport[] = [];
  const parentImports: [string, string][] = [];
  const recorder: Plugin = {
    name: 'record-modules',
    resolveId(specifier, importer) {
      if (importer === undefined || !isAbsolute(importer) || isBuiltin(specifier)) return undefined;
      const name = PACKAGE_SPECIFIER.exec(specifier.replace(PATH_TO_PACKAGES, ''))?.[1];
      if (name === undefined) {
        if (specifier.startsWith('../'))
          parentImports.push([importer, join(dirname(importer), specifier)]);
        return undefined;
      }
      const found = findPackage(name, dirname(importer));
      if (found !== undefined) imports.push({ importer, name, found });
      return external.includes(name) ? false : undefined;
    },
    load(id) {
      // Node ignores the query of an import, and a virtual module has no path.
      if (isAbsolute(id)) modules.add(id.replace(/\?[^/]*$/, ''));
    },
  };
  await scan({
    cwd: project,
    input: [...entries],
    platform: 'node',
    tsconfig: false,
    plugins: [recorder],
  }).catch((error: Error & { errors?: unknown }) => {
    // Ignore the modules that Rolldown cannot read, such as native addons. The scan has still read all others.
    if (error.errors === undefined) throw error;
  });
  const keyOf = ({ importer, name }: PackageImport): string => `${importer}\0${name}`;
  imports.sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
  return new ModuleGraph(project, [...modules].toSorted(), imports, parentImports);
}
