/** `microcluster deb`. */
import { rename } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { buildProject } from '../bundle/build-project.js';
import { withStagingFolder } from '../bundle/output-folder.js';
import { shippingSettings } from '../bundle/settings.js';
import { assertPackagingPrograms, buildArchive, debianArchitecture } from '../deb/dpkg.js';
import { packageMetadata } from '../deb/metadata.js';
import { writePackage } from '../deb/write-package.js';
import { readProject } from '../project.js';

export interface DebFlags {
  readonly out: string;
  readonly compression: string;
  readonly build: boolean;
  readonly check: boolean;
}

export async function run({ out, compression, build, check }: DebFlags): Promise<void> {
  const project = await readProject();
  const metadata = packageMetadata(project.manifest, process.env['SOURCE_DATE_EPOCH']);
  const architecture = debianArchitecture();
  await assertPackagingPrograms();
  if (build) buildProject(project);
  const settings = shippingSettings(project);
  const file = join(out, `${settings.name}_${metadata.version}_${architecture}.deb`);
  await withStagingFolder(resolve(file), async (workspace) => {
    const options = { project, settings, metadata, architecture, checksMigrations: check };
    const root = await writePackage(workspace, options);
    const archive = join(workspace.root, 'package.deb');
    await buildArchive(root, archive, { compression, date: metadata.date });
    await rename(archive, file);
  });
  console.log(`Wrote ${file}`);
}
