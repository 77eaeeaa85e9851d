/**
 * Finds parts of the state directory that other users can modify. Such a user could add trusted certificates, or SQL
 * that the member runs at startup.
 */
import { access, readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { shellWord } from '../protocol/operator-input/typed-word.js';
import { scopeOf, STATE_LAYOUT, type StateSubdirectory } from './layout.js';

const WORLD_WRITABLE = 0o002;
const WORLD_SEARCHABLE = 0o001;
const WORLD_READABLE = 0o004;
const GROUP_WRITABLE = 0o020;
const GROUP_READABLE = 0o040;
const ROOT = 0;
const ALL_USERS = 'Every user of this machine';

type FileFilter = (name: string) => boolean;

/** The directories to check, each with a filter that selects the files to check in it. */
const CHECKED_DIRECTORIES = new Map<StateSubdirectory, FileFilter>([
  ['', (name) => scopeOf('', name) === 'member'],
  ['database', () => true],
  ['truststore', (name) => STATE_LAYOUT.trustEntry.pattern.test(name)],
  ['certificates', () => true],
]);

/** A directory or file that is writable by accounts that are not allowed to control the daemon. */
export interface InsecurePath {
  readonly path: string;
  /** Describes those accounts, capitalized for the start of a sentence. */
  readonly writers: string;
  /** In octal. */
  readonly mode: string;
}

/** The system's account databases. Tests substitute their own. */
export interface AccountFiles {
  readonly passwd: string;
  readonly group: string;
  /** The process runs in a container if any of these paths exists. */
  readonly containerMarkers: readonly string[];
}

const ACCOUNT_FILES: AccountFiles = {
  passwd: '/etc/passwd',
  group: '/etc/group',
  containerMarkers: ['/.dockerenv', '/run/.containerenv', '/var/run/secrets/kubernetes.io'],
};

/**
 * Finds the insecure paths in the state directory `root`. Group write access is allowed in two cases: the group already
 * has full control through the control socket, or it has no other members, like the per-user groups of many
 * distributions.
 *
 * @param controlGroup the ID of the group that may use the control socket, if there is one
 */
export async function findInsecurePaths(
  root: string,
  controlGroup?: number,
  files = ACCOUNT_FILES,
): Promise<InsecurePath[]> {
  const rootStatus = await stat(root).catch(() => undefined);
  if (rootStatus === undefined) return [];
  const privilegedGroups = new Set([ROOT, controlGroup]);
  const found: InsecurePath[] = [];
  const isPrivate = (rootStatus.mode & WORLD_SEARCHABLE) === 0;
  for (const [subdirectory, isChecked] of CHECKED_DIRECTORIES) {
    const directory = path.join(root, subdirectory);
    const status = await stat(directory).catch(() => undefined);
    if (status?.isDirectory() !== true) continue;
    const mode = octal(status.mode);
    const effectiveMode = isPrivate ? 0 : status.mode;
    if ((effectiveMode & WORLD_SEARCHABLE) !== 0)
      found.push(...(await worldWritableFiles(directory, isChecked)));
    if ((effectiveMode & WORLD_WRITABLE) !== 0) {
      if (subdirectory === '' && (await isVolume(directory, status.dev, files))) continue;
      found.push({ path: directory, writers: ALL_USERS, mode });
    } else if ((status.mode & GROUP_WRITABLE) !== 0 && !privilegedGroups.has(status.gid)) {
      const others = await otherAccountsIn(status.gid, status.uid, files);
      if (others.length === 0) continue;
      found.push({ path: directory, writers: describeGroup(others), mode });
    }
  }
  return found;
}

/**
 * Describes the accounts, other than the daemon's and root, that can read `file` in the state directory `root`. Returns
 * `undefined` if there are none.
 */
export async function readersOf(
  root: string,
  file: string,
  files = ACCOUNT_FILES,
): Promise<string | undefined> {
  const [rootStatus, status] = await Promise.all([stat(root), stat(file)]);
  if ((rootStatus.mode & WORLD_SEARCHABLE) !== 0 && (status.mode & WORLD_READABLE) !== 0)
    return ALL_USERS;
  if ((status.mode & GROUP_READABLE) === 0 || status.gid === ROOT) return undefined;
  const others = await otherAccountsIn(status.gid, status.uid, files);
  return others.length === 0 ? undefined : describeGroup(others);
}

/** The shell command that fixes the modes. */
export function chmodCommand(paths: readonly InsecurePath[]): string {
  return `chmod go-w ${paths.map((candidate) => shellWord(candidate.path)).join(' ')}`;
}

/** The caller has checked that `directory` is world-searchable. */
async function worldWritableFiles(
  directory: string,
  isChecked: FileFilter,
): Promise<InsecurePath[]> {
  const names = await readdir(directory).catch(() => []);
  const found: InsecurePath[] = [];
  for (const name of names.filter(isChecked)) {
    const file = path.join(directory, name);
    const status = await stat(file).catch(() => undefined);
    if (status?.isFile() !== true || (status.mode & WORLD_WRITABLE) === 0) continue;
    found.push({ path: file, writers: ALL_USERS, mode: octal(status.mode) });
  }
  return found;
}

function describeGroup(accounts: readonly string[]): string {
  return `The group of ${accounts.slice(0, 3).join(', ')}`;
}

function octal(mode: number): string {
  return (mode & 0o7777).toString(8);
}

/**
 * Whether `directory` is a volume in a container. Runtimes mount volumes world-writable, which is safe: the container
 * has no other users, and the host's users cannot reach the volume.
 */
async function isVolume(
  directory: string,
  device: number,
  { containerMarkers }: AccountFiles,
): Promise<boolean> {
  const parent = await stat(path.dirname(directory));
  if (parent.dev === device) return false;
  const markers = containerMarkers.map((marker) => access(marker));
  return Promise.any(markers).then(
    () => true,
    () => false,
  );
}

/** The members of a group, except the file's owner, this process's account and root. An unknown group has none. */
async function otherAccountsIn(
  group: number,
  owner: number,
  { passwd, group: groups }: AccountFiles,
): Promise<string[]> {
  const [accounts, memberships] = await Promise.all([linesOf(passwd), linesOf(groups)]);
  const excludedIds = new Set([String(ROOT), String(owner), String(process.geteuid?.())]);
  const excludedNames = accounts
    .filter(([, , id = '']) => excludedIds.has(id))
    .map(([name]) => name);
  const primary = accounts.filter(([, , , id]) => id === String(group)).map(([name = '']) => name);
  const listed = memberships
    .filter(([, , id]) => id === String(group))
    .flatMap(([, , , members = '']) => members.split(',').filter((name) => name !== ''));
  return [...new Set([...primary, ...listed])].filter((name) => !excludedNames.includes(name));
}

async function linesOf(file: string): Promise<string[][]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text.split('\n').map((line) => line.split(':'));
}
