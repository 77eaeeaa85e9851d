/** Reports that a private API of TypeORM is missing or has changed. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { DataSource } from 'typeorm';
import { DqliteError } from '../../errors/index.js';

/**
 * @param api the API, named so that a maintainer can search TypeORM's source for it
 * @throws DqliteError `INCOMPATIBLE_DEPENDENCY` if `isCompatible` is false
 */
export function requireApi(isCompatible: boolean, api: string): asserts isCompatible {
  if (!isCompatible) throw incompatible(api);
}

export function incompatible(api: string, cause?: unknown): DqliteError {
  const parameters = { dependency: 'typeorm', version: loadedVersion() ?? 'unknown version', api };
  return new DqliteError('INCOMPATIBLE_DEPENDENCY', parameters, { cause });
}

/**
 * TypeORM does not export its version, so this reads its `package.json`.
 *
 * @returns undefined in a bundle, where that file is absent or belongs to another copy of TypeORM
 */
export function loadedVersion(): string | undefined {
  try {
    const { cache, resolve } = createRequire(import.meta.url);
    const entry = resolve('typeorm');
    if (cache[entry]?.exports.DataSource !== DataSource) return undefined;
    const manifest: { version?: string } = JSON.parse(
      readFileSync(join(dirname(entry), 'package.json'), 'utf8'),
    );
    return manifest.version;
  } catch {
    return undefined;
  }
}
