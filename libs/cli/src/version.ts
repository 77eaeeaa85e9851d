/** The version of this package. */
import { createRequire } from 'node:module';

/** Read on demand, because a bundled program that passes its own version does not include this file. */
export function packageVersion(): string {
  const manifest: unknown = createRequire(import.meta.url)('../package.json');
  if (
    typeof manifest === 'object' &&
    manifest !== null &&
    'version' in manifest &&
    typeof manifest.version === 'string'
  ) {
    return manifest.version;
  }
  throw new Error('The package.json of @microcluster/cli has no version; install it again');
}
