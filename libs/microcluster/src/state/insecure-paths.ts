/** Parts of a member's state that others may change: whom it trusts, or SQL that it runs. */
import { access, readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { shellWord } from '../protocol/operator-input/typed-word.js';
import { scopeOf, STATE_LAYOUT, type StateSubdirectory } from './layout.js';

const WORLD_WRITABLE = 0o002;
const WORLD_SEARCHABLE = 0o001;
const WORLD_READABLE = 0o004;
const GROUP_WRITABLE = 0o020;
const GROUP_READABLE = 0o040;
const SETGID = 0o2000;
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

/** A directory or file that more accounts may write to than may control the daemon. */
export interface InsecurePath {
  readonly path: string;
  /** Who may, as the beginning of a sentence. */
  readonly writers: string;
  /** Octal. */
  readonly mode: string;
}

/** Where this machine says who is who; tests have their own. */
export interface AccountFiles {
  readonly passwd: string;
  readonly group: string;
  /** One of them exists in a container. */
  readonly containerMarkers: readonly string[];
}

const ACCOUNT_FILES: AccountFiles = {
  passwd: '/etc/passwd',
  group: '/etc/group',
  containerMarkers: ['/.dockerenv', '/run/.containerenv', '/var/run/secrets/kubernetes.io'],
};

/**
 * Finds them in the state directory `root`. A group may write that can do everything anyway, through the control
 * socket, and so may one that nobody else is in, as the groups that many distributions make for each user.
 *
 * @param controlGroup id of the control socket's group; by default the one that a new socket gets in `root`
 */
export async function findInsecurePaths(
  root: string,
  controlGroup?: number,
  files = ACCOUNT_FILES,
): Promise<InsecurePath[]> {
  const own = await stat(root).catch(() => undefined);
  if (own === undefined) return [];
  const inherited = (own.mode & SETGID) === 0 ? process.getegid?.() : own.gid;
  const privilegedGroups = new Set([ROOT, controlGroup ?? inherited]);
  const found: InsecurePath[] = [];
  const isPrivate = (own.mode & WORLD_SEARCHABLE) === 0;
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
 * Who besides the daemon's account can read `file`, in the state directory `root`, and could not have control of the
 * daemon; `undefined` when nobody can.
 */
export async function readersOf(
  root: string,
  file: string,
  files = ACCOUNT_FILES,
): Promise<string | undefined> {
  const [own, status] = await Promise.all([stat(root), stat(file)]);
  if ((own.mode & WORLD_SEARCHABLE) !== 0 && (status.mode & WORLD_READABLE) !== 0) return ALL_USERS;
  if ((status.mode & GROUP_READABLE) === 0 || status.gid === ROOT) return undefined;
  const others = await otherAccountsIn(status.gid, status.uid, files);
  return others.length === 0 ? undefined : describeGroup(others);
}

/** The command that mends them. */
export function chmodCommand(places: readonly InsecurePath[]): string {
  return `chmod go-w ${places.map((candidate) => shellWord(candidate.path)).join(' ')}`;
}

/** Files that everybody may write to, in a directory that everybody may enter. */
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

/** Container runtimes mount volumes with all rights. Nobody else is in there, and users of the machine can't get in. */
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

/** The accounts in a group besides its owner, this process's and root's. Groups that the files don't know are nobody's. */
async function otherAccountsIn(
  group: number,
  owner: number,
  { passwd, group: groups }: AccountFiles,
): Promise<string[]> {
  const [accounts, memberships] = await Promise.all([linesOf(passwd), linesOf(groups)]);
  const own = new Set([String(ROOT), String(owner), String(process.geteuid?.())]);
  const excludedNames = accounts.filter(([, , id = '']) => own.has(id)).map(([name]) => name);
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
