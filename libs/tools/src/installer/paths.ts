/** The names on which the package and its installer agree. An installer also uses them in the next release. */

/** The files in {@link updateFolder} that the installer needs to run. */
export const INSTALLER_FILES = { code: 'installer.mjs', node: 'node', config: 'config.json' };
/** The folder in {@link updateFolder} that has the {@link isChangeable} files as they were shipped. */
export const PRISTINE_FOLDER = 'pristine';
/** The folder in {@link installerDirectory} from which an unfinished update continues. */
export const INSTALLER_COPY = 'installer';
/** With this variable, `postinst` leaves the start of the service to the installer. */
export const NO_START_VARIABLE = 'MICROCLUSTER_INSTALLER_STARTS_SERVICE';

export function updateFolder(name: string): string {
  return `/usr/share/${name}/update`;
}

export function installerDirectory(name: string): string {
  return `/var/lib/${name}-update`;
}

/** Whether the operator or the daemon may have changed an installed file. */
export function isChangeable(path: string): boolean {
  return /^\/(etc|srv|var)\//.test(path);
}
