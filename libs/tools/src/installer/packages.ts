/** Asks dpkg and apt about packages, and installs them. */
import { stat, statfs } from 'node:fs/promises';
import { NO_START_VARIABLE } from './paths.js';
import { InstallerError, run } from './programs.js';

const FORMAT = '${Package}\t${Version}\t${Architecture}\t${Installed-Size}\t${db:Status-Status}';
const LOCKED = /^dpkg: error: .*(locked by another process|unable to (acquire|lock))/;
const INSTALL_TIMEOUT_MS = 30 * 60_000;
const MIB = 1024 ** 2;

export interface PackageFacts {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  readonly installedBytes: number;
  /** Whether dpkg has unpacked and configured it. */
  readonly isComplete: boolean;
}

export async function installedPackage(name: string): Promise<PackageFacts> {
  return factsOf(await run('dpkg-query', ['--show', `--showformat=${FORMAT}`, name]));
}

export async function packageIn(file: string): Promise<PackageFacts> {
  return factsOf(await run('dpkg-deb', ['--show', `--showformat=${FORMAT}`, file]));
}

function factsOf(line: string): PackageFacts {
  const [name = '', version = '', architecture = '', kiB, status = ''] = line.split('\t');
  const isComplete = /^(installed|triggers-)/.test(status);
  return { name, version, architecture, installedBytes: Number(kiB) * 1024, isComplete };
}

/** @param needs the bytes by folder. Folders on the same file system add up. */
export async function requireRoom(needs: Readonly<Record<string, number>>): Promise<void> {
  const devices = new Map<number, { folders: string[]; bytes: number }>();
  for (const [folder, bytes] of Object.entries(needs)) {
    const { dev } = await stat(folder);
    const other = devices.get(dev) ?? { folders: [], bytes: 0 };
    devices.set(dev, { folders: [...other.folders, folder], bytes: other.bytes + bytes });
  }
  for (const { folders, bytes } of devices.values()) {
    const { bavail, bsize } = await statfs(folders[0] ?? '/');
    if (bavail * bsize >= bytes) continue;
    throw new InstallerError(
      `The update needs ${Math.ceil(bytes / MIB)} MiB in ${folders.join(' and ')}, but only ${Math.floor((bavail * bsize) / MIB)} MiB are free. Free some space, and upload the file again`,
    );
  }
}

/** Needs no lock, no package lists and no network. @throws InstallerError unless `file` can be installed alone */
export async function simulateInstallation(name: string, file: string): Promise<void> {
  const args = ['--simulate', '--yes', '--no-install-recommends', '--no-auto-remove'];
  const output = await run('apt-get', [...args, 'install', file]).catch(
    ({ message, log }: InstallerError) => {
      const unmet = log.flatMap(
        (line) => /(Pre-?)?(Depends|Conflicts|Breaks): .*/.exec(line)?.[0] ?? [],
      );
      const text = `The release has unmet dependencies (${unmet.join('; ')}). Resolve them with apt, and upload the file again`;
      throw new InstallerError(unmet.length > 0 ? text : message, log);
    },
  );
  const others = [...output.matchAll(/^(Inst|Remv|Purg) (\S+)/gm)]
    .filter(([, , other]) => other !== name)
    .map(([, action, other]) => `${action === 'Inst' ? 'install' : 'remove'} ${other}`);
  if (others.length === 0) return;
  throw new InstallerError(
    `The release needs changes to other packages (${others.join(', ')}). Make them with apt, and upload the file again`,
  );
}

/** Keeps edited conffiles, and leaves the service stopped. @returns false if another program holds dpkg's lock */
export function tryInstall(file: string): Promise<boolean> {
  return tryDpkg('--force-confdef', '--force-confold', '--install', file);
}

/** An empty list of selections takes the lock, and changes nothing. */
export function isDpkgIdle(): Promise<boolean> {
  return tryDpkg('--set-selections');
}

async function tryDpkg(...args: string[]): Promise<boolean> {
  const env = { DEBIAN_FRONTEND: 'noninteractive', [NO_START_VARIABLE]: '1' };
  try {
    await run('dpkg', args, { env, timeout: INSTALL_TIMEOUT_MS });
    return true;
  } catch (error) {
    if (LOCKED.test((error as InstallerError).log[0] ?? '')) return false;
    throw error;
  }
}
