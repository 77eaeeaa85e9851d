/**
 * Copies the data of the recovered node, whose membership was rewritten, to another surviving node. Every step is
 * crash-safe.
 */
import { cp, mkdir, open, readFile, rename, rm } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { removeFileDurably, syncDirectory, writeFileAtomic } from '../../atomic-file.js';
import { DqliteError, ifExists } from '../../errors/index.js';
import { DirectoryLock } from '../../native/index.js';
import type { NodeInfo } from '../../values.js';
import { rejectLaterFormat } from '../../native/log-check/later-format.js';
import { listRaftFiles } from '../../native/raft-files.js';
import { formatNodes, NODE_FILE_MODE, NodeDirectory, parseNodes } from '../files/index.js';
import { hasEntriesMissingFrom, readLogHistory, type LogHistory } from './log-history.js';
import { findSelf } from './membership-rewrite.js';

/** The subdirectory of the survivor's directory in which the new data is staged. */
const STAGING = 'recovered';
/** A marker in the staging directory: all files are staged. It contains the new member list. */
const COMPLETE = 'complete.yaml';
/** A marker in the staging directory: the old Raft files have been deleted. */
const CLEARED = 'cleared';

export interface Adoption {
  /** The directory of the node whose membership was rewritten. The node must be stopped. */
  readonly source: string;
  /** The directory of another surviving node, which must be stopped. It keeps its identity. */
  readonly directory: string;
  /** The member list that the source was rewritten with. */
  readonly members: readonly NodeInfo[];
  /** Replace the survivor's log even if it has entries that the source lacks. Default `false`. */
  readonly discardNewerData?: boolean;
}

/**
 * Replaces the Raft data in `directory` with the source's. After a crash, either nothing has changed, or the node's
 * next start completes the replacement.
 *
 * @throws DqliteError `MISUSE` if the survivor's log has entries that the source lacks, or `LATER_FORMAT`. Nothing has
 * changed in these cases.
 */
export async function adoptRecovered(adoption: Adoption): Promise<void> {
  const { source, directory, members, discardNewerData = false } = adoption;
  using _sourceLock = DirectoryLock.acquire(source);
  using _lock = DirectoryLock.acquire(directory);
  await findSelf(new NodeDirectory(directory), members);
  for (const files of [source, directory]) rejectLaterFormat(files);
  if (!discardNewerData) await rejectStaleSource(source, directory);
  await stage(source, directory, members);
  await finishAdoption(directory);
}

/**
 * Completes an adoption that was interrupted after its data was staged, or discards one that was interrupted earlier.
 * Does nothing if no adoption was started.
 *
 * @throws DqliteError `DIRECTORY_LOCKED` while an adoption is in progress
 */
export async function resumeAdoption(directory: string): Promise<void> {
  if (!existsSync(join(directory, STAGING))) return;
  using _lock = DirectoryLock.acquire(directory);
  await finishAdoption(directory);
}

async function finishAdoption(directory: string): Promise<void> {
  const staging = join(directory, STAGING);
  const plan = join(staging, COMPLETE);
  const text = await ifExists(readFile(plan, 'utf8'));
  if (text !== undefined) {
    const members = parseNodes(text, plan);
    if (!existsSync(join(staging, CLEARED))) {
      for (const name of await listRaftFiles(directory)) await rm(join(directory, name));
      await writeFileAtomic(join(staging, CLEARED), '', NODE_FILE_MODE);
    }
    for (const name of await listRaftFiles(staging)) {
      await rename(join(staging, name), join(directory, name));
    }
    await syncDirectory(directory);
    const files = new NodeDirectory(directory);
    await files.writeServers(members);
    await files.writeInfo(await findSelf(files, members));
    await removeFileDurably(plan);
  }
  await rm(staging, { recursive: true, force: true });
}

async function rejectStaleSource(source: string, directory: string): Promise<void> {
  const [local, offered] = [await readLogHistory(directory), await readLogHistory(source)];
  if (!hasEntriesMissingFrom(local, offered)) return;
  const end = ({ position }: LogHistory) => `term ${position.term}, index ${position.index}`;
  throw new DqliteError('MISUSE', {
    what: `The log in ${directory} (${end(local)}) has entries that ${source} (${end(offered)}) lacks`,
    reason: `recover from ${directory} instead, or set discardNewerData`,
  });
}

async function stage(
  source: string,
  directory: string,
  members: readonly NodeInfo[],
): Promise<void> {
  const staging = join(directory, STAGING);
  await rm(staging, { recursive: true, force: true });
  await mkdir(staging, { mode: 0o700 });
  for (const name of await listRaftFiles(source)) {
    if (name.startsWith('tmp-')) continue;
    await cp(join(source, name), join(staging, name));
    await using copy = await open(join(staging, name), 'r+');
    await copy.sync();
  }
  await writeFileAtomic(join(staging, COMPLETE), formatNodes(members), NODE_FILE_MODE);
  await syncDirectory(directory);
}
