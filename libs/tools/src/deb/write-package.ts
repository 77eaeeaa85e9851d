/** Lays out the files of a Debian package. */
import { createHash } from 'node:crypto';
import { lstat, readFile, realpath, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { EXECUTABLE, type FileTree } from '../bundle/file-tree.js';
import type { ShippingSettings } from '../bundle/settings.js';
import { writeBundle } from '../bundle/write-bundle.js';
import type { Project } from '../project.js';
import {
  changelog,
  controlFile,
  copyright,
  lintianOverrides,
  manualPages,
  type Described,
} from './documents.js';
import { libraryDependencies } from './dpkg.js';
import { dryRunScript } from './dry-run-script.js';
import { writeInstaller, writePristineFiles } from './installer-files.js';
import { maintainerScripts } from './maintainer-scripts.js';
import type { Metadata } from './metadata.js';
import {
  commandLineWrapper,
  environmentFile,
  serviceUnit,
  virtualAddressPathUnit,
  virtualAddressReloadUnit,
  virtualAddressUnit,
} from './service-files.js';
import { addSystemFiles, UNIT_FOLDER } from './system-files.js';

const OWNER_ONLY = 0o600;

export interface PackageOptions {
  readonly project: Project;
  readonly settings: ShippingSettings;
  readonly metadata: Metadata;
  readonly architecture: string;
  readonly checksMigrations: boolean;
}

/** @returns the folder inside `workspace` from which dpkg-deb builds the package */
export async function writePackage(
  workspace: FileTree,
  { project, settings, metadata, architecture, checksMigrations }: PackageOptions,
): Promise<FileTree> {
  const { name, updateKeys } = settings;
  const hasInstaller = updateKeys.length > 0;
  const described = { ...metadata, name };
  const root = await workspace.folder(`debian/${name}`);
  // With one folder for each release, a daemon that is not stopped for an upgrade cannot load the new release's code.
  const bundle = `/usr/lib/${name}/${metadata.version}`;
  await writeBundle(await root.folder(bundle.slice(1)), {
    project,
    settings,
    includesNode: true,
    checksMigrations,
  });

  const programs = await root.folder('usr/bin');
  await symlink(bundle.replace('/usr', '..') + `/bin/${name}`, join(programs.root, name));
  await programs.write(`${name}ctl`, commandLineWrapper(name, bundle), EXECUTABLE);
  await writeUnits(await root.folder(UNIT_FOLDER), name);
  await root.write(`usr/share/${name}/dry-run`, dryRunScript(name, bundle), EXECUTABLE);
  await root.write(`etc/${name}/${name}.env`, environmentFile(name), OWNER_ONLY);
  await writeDocuments(await root.folder('usr/share'), described, bundle);
  if (hasInstaller) {
    const release = { name, version: metadata.version, architecture, keys: [...updateKeys] };
    await writeInstaller(root, release, bundle);
  }
  const system = await addSystemFiles(root, {
    project: await realpath(project.directory),
    folder: settings.system,
    name,
  });
  if (hasInstaller) await writePristineFiles(root, name);

  const { conffiles, md5sums, installedKiB } = await inventory(root);
  const control = await root.folder('DEBIAN');
  const libraries = await libraryDependencies(workspace, root, name);
  const depends = ['adduser', ...libraries, ...settings.depends];
  const fields = { ...described, architecture, depends, installedKiB };
  await control.write('control', controlFile(fields));
  await control.write('conffiles', conffiles);
  await control.write('md5sums', md5sums);
  for (const [script, text] of Object.entries(maintainerScripts(name, system, hasInstaller))) {
    await control.write(script, text, EXECUTABLE);
  }
  return root;
}

async function writeUnits(units: FileTree, name: string): Promise<void> {
  const keepalived = `${name}-virtual-address.service`;
  const watch = `${name}-virtual-address-reload.path`;
  await units.write(`${name}.service`, serviceUnit(name));
  await units.write(keepalived, virtualAddressUnit(name));
  await units.write(watch, virtualAddressPathUnit(name));
  await units.write(`${name}-virtual-address-reload.service`, virtualAddressReloadUnit(name));
  const wants = await units.folder(`${name}.service.wants`);
  for (const unit of [keepalived, watch]) await symlink(`../${unit}`, join(wants.root, unit));
}

async function writeDocuments(
  share: FileTree,
  described: Described,
  bundle: string,
): Promise<void> {
  const { name } = described;
  await share.write(`doc/${name}/copyright`, copyright(described, bundle));
  await share.write(`doc/${name}/changelog.gz`, gzipSync(changelog(described), { level: 9 }));
  await share.write(`lintian/overrides/${name}`, lintianOverrides(name));
  for (const [path, page] of manualPages(described)) {
    await share.write(`man/${path}.gz`, gzipSync(page, { level: 9 }));
  }
}

/** The files in `/etc`, the checksums of the others, and a size that does not depend on the file system of the build. */
async function inventory(
  root: FileTree,
): Promise<{ conffiles: string; md5sums: string; installedKiB: number }> {
  let [conffiles, md5sums, installedKiB] = ['', '', 0];
  for (const file of await root.files()) {
    const path = join(root.root, file);
    const status = await lstat(path);
    installedKiB += Math.ceil(status.size / 1024);
    if (!status.isFile()) continue;
    if (file.startsWith('etc/')) {
      conffiles += `/${file}\n`;
    } else {
      const hash = createHash('md5').update(await readFile(path));
      md5sums += `${hash.digest('hex')}  ${file}\n`;
    }
  }
  return { conffiles, md5sums, installedKiB };
}
