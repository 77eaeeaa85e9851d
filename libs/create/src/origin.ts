/** Finds out where this generator came from. A project gets the other packages from the same place. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve, sep } from 'node:path';
import { CreateError } from './create-error.js';

export type Origin =
  | { readonly kind: 'registry' }
  /** A folder that `npm run pack` has written. */
  | { readonly kind: 'tarballs'; readonly directory: string }
  /** A clone of the repository. */
  | { readonly kind: 'clone'; readonly directory: string };

/**
 * Never assumes the registry, where a package with the same name could have another publisher.
 *
 * @param generator the folder of this package
 * @throws {CreateError} if the origin is unknown
 */
export async function findOrigin(generator: string): Promise<Origin> {
  const clone = resolve(generator, '../..');
  if (existsSync(join(clone, 'scripts/pack.mjs'))) return { kind: 'clone', directory: clone };

  // npx also installs into a folder with a manifest, which records what the user asked for.
  const [installer = generator] = generator.split(`${sep}node_modules${sep}`);
  const specifier = await requestedBy(installer);
  if (/^file:.*\.tgz$/.test(specifier)) {
    const tarball = resolve(installer, specifier.slice('file:'.length));
    return { kind: 'tarballs', directory: dirname(tarball) };
  }
  if (/^[\^~]?\d+\.\d+\.\d+[\w.+-]*$/.test(specifier)) return { kind: 'registry' };
  throw new CreateError(
    'Cannot determine where to get the @microcluster packages. Pass --packages with the folder that ' +
      '"npm run pack" has written, or --packages registry.',
  );
}

/** The specifier with which the manifest in `directory` depends on this package, or an empty string. */
async function requestedBy(directory: string): Promise<string> {
  try {
    const manifest = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8'));
    const all = { ...manifest.dependencies, ...manifest.devDependencies };
    return String(all['@microcluster/create'] ?? '');
  } catch {
    return '';
  }
}
