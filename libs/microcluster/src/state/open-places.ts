/** Parts of a member's state that others may change: whom it trusts, or SQL that it runs. */
import { access, readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { shellWord } from '../protocol/operator-input/typed-word.js';
import { scopeOf, STATE_LAYOUT, type StateSubdirectory } from './layout.js';

const EVERYBODY_WRITES = 0o002;
const EVERYBODY_ENTERS = 0o001;
const EVERYBODY_READS = 0o004;
const GROUP_WRITES = 0o020;
const GROUP_READS = 0o040;
const SETGID = 0o2000;
const ROOT = 0;
const EVERYBODY = 'Every user of this machine';

type FileFilter = (name: string) => boolean;

/** The directories to check, each with a filter that selects the files to check in it. */
const CHECKED_DIRECTORIES = new Map<StateSubdirectory, FileFilter>([
  ['', (name) => scopeOf('', name) === 'member'],
  ['database', () => true],
  ['truststore', (name) => STATE_LAYOUT.trustEntry.pattern.test(name)],
  ['certificates', () => true],
]);

/** A directory or file that more accounts may write to than may control the daemon. */
export interface OpenPlace {
  readonly path: string;
  /** Who may, as the beginning of a sentence. */
  readonly who: string;
  /** Octal. */
  readonly mode: string;
}

/** Where this machine says who is who; tests have their own. */
export interface AccountFiles {
  readonly passwd: string;
  readonly group: string;
  /** One of them exists in a container. */
  readonly containerMarks: readonly string[];
}

const ACCOUNT_FILES: AccountFiles = {
  passwd: '/etc/passwd',
  group: '/etc/group',
  containerMarks: ['/.dockerenv', '/run/.containerenv', '/var/run/secrets/kubernetes.io'],
};

/**
 * Finds them in the state directory `root`. A group may write that can do everything anyway, through the control
 * socket, and so may one that nobody else is in, as the groups that many distributions make for each user.
 *
 * @param controlGroup id of the control socket's group; by default the one that a new socket gets in `root`
 */
export async function findOpenPlaces(
  root: string,
  controlGroup?: number,
  files = ACCOUNT_FILES,
): Promise<OpenPlace[]> {
  const own = await stat(root).catch(() => undefined);
  if (own === undefined) return [];
  const inherited = (own.mode & SETGID) === 0 ? process.getegid?.() : own.gid;
  const mayControl = new Set([ROOT, controlGroup ?? inherited]);
  const found: OpenPlace[] = [];
  const isClosed = (own.mode & EVERYBODY_ENTERS) === 0;
  for (const [part, isChecked] of CHECKED_DIRECTORIES) {
    const directory = path.join(root, part);
    const status = await stat(directory).catch(() => undefined);
    if (status?.isDirectory() !== true) continue;
    const mode = octal(status.mode);
    const everybody = isClosed ? 0 : status.mode;
    if ((everybody & EVERYBODY_ENTERS) !== 0)
      found.push(...(await openFiles(directory, isChecked)));
    if ((everybody & EVERYBODY_WRITES) !== 0) {
      if (part === '' && (await isVolume(directory, status.dev, files))) continue;
      found.push({ path: directory, who: EVERYBODY, mode });
    } else if ((status.mode & GROUP_WRITES) !== 0 && !mayControl.has(status.gid)) {
      const others = await othersIn(status.gid, status.uid, files);
      if (others.length === 0) continue;
      found.push({ path: directory, who: groupOf(others), mode });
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
  if ((own.mode & EVERYBODY_ENTERS) !== 0 && (status.mode & EVERYBODY_READS) !== 0)
    return EVERYBODY;
  if ((status.mode & GROUP_READS) === 0 || status.gid === ROOT) return undefined;
  const others = await othersIn(status.gid, status.uid, files);
  return others.length === 0 ? undefined : groupOf(others);
}

/** The command that mends them. */
export function closingCommand(places: readonly OpenPlace[]): string {
  return `chmod go-w ${places.map((one) => shellWord(one.path)).join(' ')}`;
}

/** Files that everybody may write to, in a directory that everybody may enter. */
async function openFiles(directory: string, isChecked: FileFilter): Promise<OpenPlace[]> {
  const names = await readdir(directory).catch(() => []);
  const found: OpenPlace[] = [];
  for (const name of names.filter(isChecked)) {
    const file = path.join(directory, name);
    const status = await stat(file).catch(() => undefined);
    if (status?.isFile() !== true || (status.mode & EVERYBODY_WRITES) === 0) continue;
    found.push({ path: file, who: EVERYBODY, mode: octal(status.mode) });
  }
  return found;
}

function groupOf(accounts: readonly string[]): string {
  return `The group of ${accounts.slice(0, 3).join(', ')}`;
}

function octal(mode: number): string {
  return (mode & 0o7777).toString(8);
}

/** Container runtimes mount volumes with all rights. Nobody else is in there, and users of the machine can't get in. */
async function isVolume(
  directory: string,
  device: number,
  { containerMarks }: AccountFiles,
): Promise<boolean> {
  const parent = await stat(path.dirname(directory));
  if (parent.dev === device) return false;
  const marks = containerMarks.map((mark) => access(mark));
  return Promise.any(marks).then(
    () => true,
    () => false,
  );
}

/** The accounts in a group besides its owner, this process's and root's. Groups that the files don't know are nobody's. */
async function othersIn(
  group: number,
  owner: number,
  { passwd, group: groups }: AccountFiles,
): Promise<string[]> {
  const [accounts, memberships] = await Promise.all([linesOf(passwd), linesOf(groups)]);
  const own = new Set([String(ROOT), String(owner), String(process.geteuid?.())]);
  const ours = accounts.filter(([, , id = '']) => own.has(id)).map(([name]) => name);
  const primary = accounts.filter(([, , , id]) => id === String(group)).map(([name = '']) => name);
  const listed = memberships
    .filter(([, , id]) => id === String(group))
    .flatMap(([, , , members = '']) => members.split(',').filter((name) => name !== ''));
  return [...new Set([...primary, ...listed])].filter((name) => !ours.includes(name));
}

async function linesOf(file: string): Promise<string[][]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text.split('\n').map((line) => line.split(':'));
}
