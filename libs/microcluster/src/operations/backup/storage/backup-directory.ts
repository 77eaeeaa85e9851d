/**
 * Prepares the directory of the scheduled backups, and explains why the daemon cannot use it. The error code alone does
 * not tell a sandbox from a failing disk, so this inspects the mount that the daemon sees.
 */
import { access, constants, open, readFile, realpath } from 'node:fs/promises';
import path from 'node:path';
import { createDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { isInMemory } from '@microcluster/dqlite/internal/file-system';
import { causesOf, errorMessage, stringProperty } from '../../../errors/causes.js';
import { explain, findSystemProblem } from '../../../errors/hints.js';
import type { Problem } from '../../../errors/problem.js';
import { PROBLEMS } from '../../../errors/problems.js';
import { shellWord } from '../../../protocol/operator-input/typed-word.js';
import { isDisposable } from '../../../settings/tmpfs.js';

/** From linux/fcntl.h. It needs no permission on the directory itself. */
const O_PATH = 0o10_000_000;
const PROBLEMS_BY_CODE = new Map<string | undefined, Problem>([
  ['EACCES', PROBLEMS.BACKUP_DIRECTORY_ACCESS_DENIED],
  ['EEXIST', PROBLEMS.BACKUP_DIRECTORY_IS_FILE],
  ['ENOTDIR', PROBLEMS.BACKUP_DIRECTORY_IS_FILE],
  ['EFBIG', PROBLEMS.BACKUP_FILE_TOO_LARGE],
]);

/**
 * Creates the directory, and checks that the daemon can write to it and that it keeps its files.
 *
 * @param stateDir `directory` may be lost together with it, because the data itself is then not durable
 * @throws Error that names the cause and the repair
 */
export async function prepareBackupDirectory(directory: string, stateDir: string): Promise<void> {
  const loss = await findLoss(directory);
  if (loss !== undefined && loss !== (await findLoss(stateDir))) {
    throw new Error(`Cannot keep backups in ${directory}: ${await adviceFor(loss, directory)}`);
  }
  await withDirectoryAdvice(directory, createWritable(directory));
}

async function createWritable(directory: string): Promise<void> {
  await createDirectory(directory, 0o700, 'any');
  await access(directory, constants.R_OK | constants.W_OK | constants.X_OK);
}

/** Appends the cause and the repair if `work` fails with a system error. */
export async function withDirectoryAdvice(directory: string, work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    const cause = [...causesOf(error)].find((each) => stringProperty(each, 'syscall'));
    if (cause === undefined) throw error;
    // The mount comes first, because the kernel may report EACCES before it finds that a mount is read-only.
    const problem =
      (await findReadOnlyMount(directory)) ??
      PROBLEMS_BY_CODE.get(stringProperty(cause, 'code')) ??
      findSystemProblem('daemon-file', cause);
    if (problem === undefined) throw error;
    const advice = await adviceFor(problem, directory);
    throw new Error(`${errorMessage(error)}; ${advice}`, { cause: error });
  }
}

async function findLoss(directory: string): Promise<Problem | undefined> {
  const existing = await nearestExisting(directory);
  const mount = await mountOf(existing);
  if (mount?.root.includes('/systemd-private-')) return PROBLEMS.BACKUP_DIRECTORY_PRIVATE_TMP;
  if (isDisposable() || !(await isInMemory(existing))) return undefined;
  // `ProtectHome=` hides the disk behind a tmpfs.
  return isProtectedHome(existing)
    ? PROBLEMS.BACKUP_DIRECTORY_IN_HOME
    : PROBLEMS.BACKUP_DIRECTORY_ON_TMPFS;
}

async function findReadOnlyMount(directory: string): Promise<Problem | undefined> {
  const existing = await nearestExisting(directory);
  const mount = await mountOf(existing);
  if (mount?.isReadOnly !== true) return undefined;
  if (isProtectedHome(existing)) return PROBLEMS.BACKUP_DIRECTORY_IN_HOME;
  if (mount.isFileSystemReadOnly) return PROBLEMS.FILE_SYSTEM_READ_ONLY;
  return isService() ? PROBLEMS.BACKUP_DIRECTORY_SANDBOXED : PROBLEMS.BACKUP_DIRECTORY_READ_ONLY;
}

function isService(): boolean {
  return Boolean(process.env['INVOCATION_ID']);
}

function isProtectedHome(directory: string): boolean {
  return isService() && /^\/(?:home|root)(?:\/|$)/.test(directory);
}

/** The real path of the directory, or else of its nearest ancestor that the daemon can reach. */
async function nearestExisting(directory: string): Promise<string> {
  const parent = path.dirname(directory);
  return realpath(directory).catch(() => (parent === directory ? parent : nearestExisting(parent)));
}

interface Mount {
  /** The mounted directory, as a path within its file system. */
  readonly root: string;
  readonly isReadOnly: boolean;
  /** Whether all mounts of the file system are read-only, as after a disk error. */
  readonly isFileSystemReadOnly: boolean;
}

/** `undefined` without Linux's `/proc`. */
async function mountOf(existing: string): Promise<Mount | undefined> {
  try {
    const handle = await open(existing, O_PATH);
    const info = await readFile(`/proc/self/fdinfo/${handle.fd}`, 'utf8').finally(() =>
      handle.close(),
    );
    const id = /^mnt_id:\s*(\d+)$/m.exec(info)?.[1];
    const line = new RegExp(String.raw`^${id} \S+ \S+ (\S+) \S+ (r[ow]).* (r[ow])\S*$`, 'm');
    const [, root, own, shared] = line.exec(await readFile('/proc/self/mountinfo', 'utf8')) ?? [];
    if (root === undefined) return undefined;
    return { root, isReadOnly: own === 'ro', isFileSystemReadOnly: shared === 'ro' };
  } catch {
    return undefined;
  }
}

async function adviceFor(problem: Problem, directory: string): Promise<string> {
  const cgroups = await readFile('/proc/self/cgroup', 'utf8').catch(() => '');
  const name = /([^/\n]+)\.service$/m.exec(cgroups)?.[1] ?? 'NAME';
  const uid = process.geteuid?.();
  const word = shellWord(directory);
  return explain(problem, {
    name,
    unit: `${name}.service`,
    uid,
    create: `mkdir -p ${word} && chown ${uid} ${word}`,
    path: (/\s/.test(directory) ? `"${directory}"` : directory).replaceAll('%', '%%'),
  });
}
