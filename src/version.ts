/** The example programs report the version of their package. */
import { existsSync, readFileSync } from 'node:fs';

/** Reads the version from the nearest package.json above this file, whose location depends on the build. */
export function packageVersion(): string {
  let folder = new URL('.', import.meta.url);
  while (!existsSync(new URL('package.json', folder)) && folder.pathname !== '/') {
    folder = new URL('..', folder);
  }
  const manifest: unknown = JSON.parse(readFileSync(new URL('package.json', folder), 'utf8'));
  if (
    typeof manifest !== 'object' ||
    manifest === null ||
    !('version' in manifest) ||
    typeof manifest.version !== 'string'
  ) {
    throw new Error('The package.json of the example programs has no version');
  }
  return manifest.version;
}
