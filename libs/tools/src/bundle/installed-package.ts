/** Finds installed npm packages. Node's resolver cannot, because `exports` may hide a package's manifest. */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';

const versions = z.record(z.string(), z.string()).catch({});

const manifestSchema = z.object({
  name: z.string(),
  version: z.string().catch(''),
  license: z.string().optional().catch(undefined),
  cpu: z.array(z.string()).catch([]),
  dependencies: versions,
  optionalDependencies: versions,
  peerDependencies: versions,
  peerDependenciesMeta: z.record(z.string(), z.object({ optional: z.boolean() })).catch({}),
});

export interface InstalledPackage extends z.infer<typeof manifestSchema> {
  /** The real path, from which Node resolves the package's own dependencies. */
  readonly directory: string;
}

/** The package that a module in the folder `from` gets when it imports `name`. */
export function findPackage(name: string, from: string): InstalledPackage | undefined {
  return firstPackage(ancestors(from).map((folder) => join(folder, 'node_modules', name)));
}

/** The package that contains `file`. */
export function packageOf(file: string): InstalledPackage | undefined {
  return firstPackage(ancestors(dirname(file)));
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
    const { data } = manifestSchema.safeParse(
      JSON.parse(readFileSync(path, 'utf8').replace(/^\uFEFF/, '')),
    );
    if (data !== undefined) return { ...data, directory: realpathSync(folder) };
  }
  return undefined;
}
