/** `microcluster deb`. */
import { rename } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { publicKeyText } from '@microcluster/nest/internal/updates';
import { buildProject } from '../bundle/build-project.js';
import { withStagingFolder } from '../bundle/output-folder.js';
import { shippingSettings } from '../bundle/settings.js';
import { assertNoSigningKey } from '../bundle/signing-keys.js';
import { assertPackagingPrograms, buildArchive, debianArchitecture } from '../deb/dpkg.js';
import { packageMetadata } from '../deb/metadata.js';
import { writePackage } from '../deb/write-package.js';
import { readProject } from '../project.js';
import { ToolError } from '../tool-error.js';
import { signPackages } from '../update/sign-packages.js';
import { listKeyCommand, readSigningInput, type SigningFlags } from '../update/signing-input.js';

export interface DebFlags extends SigningFlags {
  readonly out: string;
  readonly compression: string;
  readonly build: boolean;
  readonly check: boolean;
}

export async function run({ out, compression, build, check, ...flags }: DebFlags): Promise<void> {
  const project = await readProject();
  const metadata = packageMetadata(project.manifest, process.env['SOURCE_DATE_EPOCH']);
  const architecture = debianArchitecture();
  const { name, updateKeys } = shippingSettings(project);
  const signing = await readSigningInput(flags);
  const signs = signing.keys.length > 0;
  if (signs && updateKeys.length === 0) {
    const commands = signing.keys.map((key) => `\n  ${listKeyCommand(key)}`).join('');
    throw new ToolError(
      `A signed package must list the keys that may sign its updates. List the public key:${commands}`,
    );
  }
  if (!signs && flags.notes !== undefined) {
    throw new ToolError(
      'Only an update file has release notes. Add --signing-key, or omit --notes.',
    );
  }
  await assertPackagingPrograms();
  if (build) buildProject(project);
  // Read the settings again, because their defaults depend on the build's output.
  const settings = shippingSettings(project);
  const file = join(out, `${name}_${metadata.version}_${architecture}.deb`);
  await withStagingFolder(resolve(file), async (workspace) => {
    const options = { project, settings, metadata, architecture, checksMigrations: check };
    const root = await writePackage(workspace, options);
    await assertNoSigningKey(root, [...updateKeys, ...signing.keys.map(publicKeyText)]);
    const archive = join(workspace.root, 'package.deb');
    await buildArchive(root, archive, { compression, date: metadata.date });
    await rename(archive, file);
  });
  console.log(`Wrote ${file}`);
  if (signs) {
    const built = { path: file, name, version: metadata.version, architecture, updateKeys };
    await signPackages([built], signing, out);
  } else if (updateKeys.length > 0) {
    console.log(`To make an update file, run: microcluster update sign --signing-key FILE ${file}`);
  }
}
