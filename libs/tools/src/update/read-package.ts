/** Reads what signing needs from a finished Debian package, so that the signing machine needs no project. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { updateConfigSchema } from '@microcluster/nest/internal/updates';
import { withStagingFolder } from '../bundle/output-folder.js';
import { run } from '../deb/dpkg.js';
import { ToolError } from '../tool-error.js';

export interface BuiltPackage {
  readonly path: string;
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  /** The public keys that the package trusts once it is installed. */
  readonly updateKeys: readonly string[];
}

export async function readPackage(path: string): Promise<BuiltPackage> {
  const format = '--showformat=${Package} ${Version} ${Architecture}';
  const fields = await run('dpkg-deb', [format, '--show', '--', path]);
  const [name = '', version = '', architecture = ''] = fields.split(' ');
  return withStagingFolder(join(tmpdir(), 'microcluster-sign'), async ({ root }) => {
    await run('dpkg-deb', ['--extract', '--', path, root]);
    const config = join(root, `usr/share/${name}/update/config.json`);
    if (!existsSync(config)) {
      throw new ToolError(
        `${path} has no installer, so it cannot be part of an update. List a public key in "microcluster.updateKeys" in package.json, and build the package again.`,
      );
    }
    const { keys } = updateConfigSchema.parse(JSON.parse(await readFile(config, 'utf8')));
    return { path, name, version, architecture, updateKeys: keys };
  });
}
