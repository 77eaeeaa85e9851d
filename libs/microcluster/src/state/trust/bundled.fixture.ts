/** Bundles a module and its imports into one file, so that a test can start it quickly in a child process. */
import path from 'node:path';
import { build } from 'rolldown';

const SOURCES = path.resolve(import.meta.dirname, '../..');

/**
 * @param entry the path of a source file, relative to `libs/microcluster/src`
 * @param directory the output directory
 * @returns the path of the bundle
 */
export async function bundle(entry: string, directory: string): Promise<string> {
  const file = path.join(directory, `${path.basename(entry, '.ts')}.mjs`);
  await build({
    input: path.join(SOURCES, entry),
    platform: 'node',
    output: { file, format: 'esm', codeSplitting: false },
  });
  return file;
}
