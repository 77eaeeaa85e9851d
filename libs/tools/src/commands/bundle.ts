/** `microcluster bundle`. */
import { join, resolve } from 'node:path';
import { buildProject } from '../bundle/build-project.js';
import { replaceFolder } from '../bundle/output-folder.js';
import { shippingSettings } from '../bundle/settings.js';
import { writeBundle } from '../bundle/write-bundle.js';
import { readProject } from '../project.js';

export interface BundleFlags {
  readonly out: string;
  readonly node?: boolean;
  readonly build: boolean;
}

export async function run({ out, node = false, build }: BundleFlags): Promise<void> {
  const project = await readProject();
  if (build) buildProject(project);
  const settings = shippingSettings(project);
  await replaceFolder(resolve(out), (folder) =>
    writeBundle(folder, { project, settings, includesNode: node }),
  );
  const daemon = join(out, 'bin', settings.name);
  console.log(`Wrote ${daemon} and ${daemon}ctl`);
}
