/** The archives of the released commits. README.md describes them. */
import { readdirSync } from 'node:fs';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPOSITORY, runFile } from '../support/programs.js';

export const RELEASES = readdirSync(import.meta.dirname)
  .filter((name) => name.endsWith('.tar.gz'))
  .map((name) => name.slice(0, -'.tar.gz'.length));

export interface UnpackedRelease extends AsyncDisposable {
  readonly directory: string;
}

/** Unpacks a release into a temporary folder, in which imports resolve to today's packages. */
export async function unpack(release: string): Promise<UnpackedRelease> {
  const directory = await mkdtemp(join(tmpdir(), 'microcluster-release-'));
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    const archive = join(import.meta.dirname, `${release}.tar.gz`);
    await runFile('tar', ['--extract', '--file', archive, '--directory', directory]);
    await symlink(join(REPOSITORY, 'node_modules'), join(directory, 'node_modules'));
  } catch (error) {
    await remove();
    throw error;
  }
  return { directory, [Symbol.asyncDispose]: remove };
}
