/** The files with which a package installs its own signed updates. See `installer/DESIGN.md`. */
import { lstat, readFile, symlink } from 'node:fs/promises';
import { join, relative } from 'node:path';
import {
  INSTALLER_STATUS_FILE,
  UPDATE_CONFIG_VARIABLE,
  UPDATE_REQUEST_FILE,
  type UpdateConfig,
} from '@microcluster/nest/internal/updates';
import { bundleCode } from '../bundle/bundle-code.js';
import type { FileTree } from '../bundle/file-tree.js';
import { NODE } from '../bundle/node-runtime.js';
import {
  INSTALLER_COPY,
  INSTALLER_FILES,
  installerDirectory,
  isChangeable,
  PRISTINE_FOLDER,
  updateFolder,
} from '../installer/paths.js';
import { UNIT_FOLDER } from './system-files.js';

/** @param bundle the installed bundle, whose Node runs the installer */
export async function writeInstaller(
  root: FileTree,
  release: Pick<UpdateConfig, 'name' | 'version' | 'architecture' | 'keys'>,
  bundle: string,
): Promise<void> {
  const { name } = release;
  const config: UpdateConfig = {
    ...release,
    state_directory: `/var/lib/${name}`,
    installer_directory: installerDirectory(name),
  };
  const folder = await root.folder(updateFolder(name).slice(1));
  await folder.write(INSTALLER_FILES.config, `${JSON.stringify(config, undefined, 2)}\n`);
  await folder.write(INSTALLER_FILES.code, await installerCode(name));
  const node = relative(updateFolder(name), join(bundle, NODE));
  await symlink(node, join(folder.root, INSTALLER_FILES.node));

  const units = await root.folder(UNIT_FOLDER);
  const variable = `${UPDATE_CONFIG_VARIABLE}=${updateFolder(name)}/${INSTALLER_FILES.config}`;
  await units.write(`${name}.service.d/update-config.conf`, `[Service]\nEnvironment=${variable}\n`);
  for (const [unit, text, wantedBy] of [
    [`${name}-update.path`, installerPathUnit(name), `${name}.service`],
    [`${name}-update.service`, installerUnit(name), 'multi-user.target'],
  ] as const) {
    await units.write(unit, text);
    await symlink(`../${unit}`, join((await units.folder(`${wantedBy}.wants`)).root, unit));
  }
}

/** Call this when all other files are written. The installer rebuilds the package from these copies. */
export async function writePristineFiles(root: FileTree, name: string): Promise<void> {
  const copies = await root.folder(join(updateFolder(name), PRISTINE_FOLDER).slice(1));
  for (const file of (await root.files()).filter((it) => isChangeable(`/${it}`))) {
    const path = join(root.root, file);
    const status = await lstat(path);
    if (status.isFile()) await copies.write(file, await readFile(path), status.mode & 0o777);
  }
}

/** It has no sandbox, because dpkg and the maintainer scripts may change anything. */
export function installerUnit(name: string): string {
  const directory = installerDirectory(name);
  const { node, code } = INSTALLER_FILES;
  return `[Unit]
Description=Installer of signed updates of ${name}
Documentation=man:${name}(8)
ConditionPathExists=|/var/lib/${name}/${UPDATE_REQUEST_FILE}
ConditionPathExists=|${directory}/${INSTALLER_STATUS_FILE}
StartLimitIntervalSec=0

[Service]
Type=exec
# An unfinished update continues from a copy of the installer that has begun it.
ExecStart=/bin/sh -c 'from=${directory}/${INSTALLER_COPY}; [ -d $$from ] || from=${updateFolder(name)}; exec $$from/${node} $$from/${code}'
Restart=on-failure
RestartForceExitStatus=SIGHUP SIGINT SIGTERM
RestartSec=5s
# The installer must end before dpkg does, or it would take a shutdown for a failed installation.
KillMode=mixed
StateDirectory=${name}-update
SyslogIdentifier=%N
`;
}

export function installerPathUnit(name: string): string {
  return `[Unit]
Description=Requests to install an update of ${name}
Documentation=man:${name}(8)
Before=${name}.service
# By default, a path unit precedes basic.target, which makes the boot cyclic if its folder is on a network volume.
DefaultDependencies=no
Conflicts=shutdown.target
Before=shutdown.target

[Path]
PathChanged=/var/lib/${name}/${UPDATE_REQUEST_FILE}
TriggerLimitIntervalSec=0
`;
}

async function installerCode(name: string): Promise<string> {
  const project = join(import.meta.dirname, '../installer');
  const entries = { installer: join(project, 'main.js') };
  const [chunk, ...others] = await bundleCode({ project, entries, cliName: `${name}ctl` });
  // dpkg replaces the installer's files while it runs, so it cannot load code on demand.
  if (chunk === undefined || others.length > 0) throw new Error('The installer must be one file');
  return chunk.code;
}
