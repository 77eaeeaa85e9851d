/** Finds the modules and the packages that the project's programs import. */
import { isBuiltin } from 'node:module';
import { dirname, isAbsolute } from 'node:path';
import type { Plugin } from 'rolldown';
import { scan } from 'rolldown/experimental';
import { findPackage, packageOf, type InstalledPackage } from './installed-package.js';

/** Captures the package's name in a specifier that is neither a path, a URL nor a subpath import. */
const PACKAGE_SPECIFIER = /^(?!\.\.?(?:\/|$))((?:@[^/]+\/)?[^/#:@]+)(?:\/|$)/;

export interface Import {
  readonly importer: string;
  readonly specifier: string;
  readonly isRequire: boolean;
}

export interface PackageImport extends Import {
  /** The name in the import, which differs from the package's own name if it is an alias. */
  readonly name: string;
  readonly found: InstalledPackage;
}

interface ParsedModule {
  readonly isEsModule: boolean;
  readonly exports: readonly string[];
  /** The modules that it loads without `import()`. */
  readonly importedIds: readonly string[];
}

/**
 * All paths are real paths. The lists are sorted, so that a build is reproducible. In place of a package, `undefined`
 * stands for the project's own code, which includes the files that it imports from other folders.
 */
export class ModuleGraph {
  /** The package of each path that has been looked up. */
  private readonly owners: Map<string, InstalledPackage | undefined>;

  constructor(
    readonly project: string,
    readonly modules: readonly string[],
    readonly imports: readonly PackageImport[],
    readonly relativeImports: readonly Import[],
    private readonly parsed: ReadonlyMap<string, ParsedModule>,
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

  isEsModule(file: string): boolean {
    return this.parsed.get(file)?.isEsModule === true;
  }

  hasDefaultExport(file: string): boolean {
    return this.parsed.get(file)?.exports.includes('default') === true;
  }

  /** `entry` and the modules that it reaches without `import()`. */
  staticModulesOf(entry: string): Set<string> {
    const files = new Set([entry]);
    // The loop also visits the entries that it adds.
    for (const file of files) {
      for (const id of this.parsed.get(file)?.importedIds ?? []) files.add(id);
    }
    return files;
  }

  importsOf(owner: InstalledPackage | undefined): PackageImport[] {
    return this.imports.filter(
      ({ importer }) => this.packageOf(importer)?.directory === owner?.directory,
    );
  }
}

export async function readModuleGraph(
  project: string,
  entries: readonly string[],
): Promise<ModuleGraph> {
  const modules = new Set<string>();
  const parsed = new Map<string, ParsedModule>();
  const imports: PackageImport[] = [];
  const relativeImports: Import[] = [];
  const recorder: Plugin = {
    name: 'record-modules',
    async resolveId(specifier, importer, { kind }) {
      if (importer === undefined || !isAbsolute(importer) || isBuiltin(specifier)) return;
      const given = { importer, specifier, isRequire: kind === 'require-call' };
      if (/^\.\.?(?:\/|$)/.test(specifier)) relativeImports.push(given);
      // The manifest may map a subpath import to a package.
      const mapped =
        specifier.startsWith('#') && (await this.resolve(specifier, importer, { kind }));
      const name = mapped ? packageOf(mapped.id)?.name : PACKAGE_SPECIFIER.exec(specifier)?.[1];
      const found = name === undefined ? undefined : findPackage(name, dirname(importer));
      if (name !== undefined && found !== undefined) imports.push({ ...given, name, found });
    },
    load(id) {
      // Node ignores the query of an import, and a virtual module has no path.
      if (isAbsolute(id)) modules.add(id.replace(/\?[^/]*$/, ''));
    },
    moduleParsed({ id, inputFormat, exports, importedIds }) {
      parsed.set(id, {
        isEsModule: inputFormat === 'es' && !id.endsWith('.json'),
        exports,
        importedIds,
      });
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
  return new ModuleGraph(
    project,
    [...modules].toSorted(),
    sorted(imports),
    sorted(relativeImports),
    parsed,
  );
}

export function importKey({ importer, specifier }: Pick<Import, 'importer' | 'specifier'>): string {
  return `${importer}\0${specifier}`;
}

function sorted<Kind extends Import>(imports: readonly Kind[]): Kind[] {
  return imports.toSorted((one, other) => (importKey(one) < importKey(other) ? -1 : 1));
}
