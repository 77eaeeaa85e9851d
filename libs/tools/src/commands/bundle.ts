/** `microcluster bundle`. */
import { join, resolve } from 'node:path';
import { buildProject } from '../bundle/build-project.js';
import { replaceFolder } from '../bundle/output-folder.js';
import { shippingSettings } from '../bundle/settings.js';
import { assertNoSigningKey } from '../bundle/signing-keys.js';
import { writeBundle } from '../bundle/write-bundle.js';
import { readProject } from '../project.js';

export interface BundleFlags {
  readonly out: string;
  readonly node?: boolean;
  readonly build: boolean;
  readonly check: boolean;
}

export async function run({ out, node = false, build, check }: BundleFlags): Promise<void> {
  const project = await readProject();
  if (build) buildProject(project);
  const settings = shippingSettings(project);
  await replaceFolder(resolve(out), async (folder) => {
    await writeBundle(folder, { project, settings, includesNode: node, checksMigrations: check });
    await assertNoSigningKey(folder, settings.updateKeys);
  });
  const daemon = join(out, 'bin', settings.name);
  console.log(`Wrote ${daemon} and ${daemon}ctl`);
}
