/** Gives a stopped node a new Raft configuration after a loss of quorum. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { damageOf } from '../../native/damage.js';
import type { NodeHost } from '../../node-host.js';
import type { NodeInfo } from '../../values.js';
import { NodeDirectory } from '../files/index.js';

export interface MembershipRewrite {
  /** The directory of the surviving node with the newest log. The node must be stopped. */
  readonly directory: string;
  /** A host that is not running a node. */
  readonly host: NodeHost;
  /** All members of the recovered cluster, including this node. At least one must be a voter. Addresses may change. */
  readonly members: readonly NodeInfo[];
}

/**
 * Rewrites the membership. Stop all nodes, call this on exactly one directory, and then have the other survivors adopt
 * its data ({@link adoptRecovered}).
 *
 * After a crash, run it again: the node does not start until the rewrite is complete. A rewrite that is rejected before
 * it changes anything leaves no trace.
 *
 * @throws DqliteError `MISUSE` for an invalid member list, `STATE_FILES`, `LATER_FORMAT`, `DIRECTORY_LOCKED`
 */
export async function rewriteMembership(rewrite: MembershipRewrite): Promise<void> {
  const { members } = rewrite;
  checkMembers(members);
  const directory = new NodeDirectory(rewrite.directory);
  const self = await findSelf(directory, members);
  await rewriteLog(directory, rewrite);
  await directory.writeServers(members);
  await directory.writeInfo(self);
  await directory.confirmRecovery();
}

/**
 * Writes the new configuration to Raft's files while the `recovering` marker exists.
 *
 * If the host fails before it touches the files, for example because the node is still running, the marker is removed
 * again. Otherwise a healthy node would not start, and would tell the operator to repeat the recovery. That would split
 * it off as a second cluster while the other members keep running.
 */
async function rewriteLog(
  directory: NodeDirectory,
  { host, members }: MembershipRewrite,
): Promise<void> {
  const wasInterrupted = await directory.isRecovering();
  await directory.markRecovering();
  try {
    await host.recover(directory.path, members);
  } catch (error) {
    if (!wasInterrupted && leftFilesUntouched(error)) await directory.confirmRecovery();
    throw error;
  }
}

/** Whether the host failed before it touched any file. After any other error, Raft's files may be partly written. */
function leftFilesUntouched(error: unknown): boolean {
  return (
    damageOf(error) !== undefined ||
    isDqliteError(
      error,
      'DIRECTORY_LOCKED',
      'UNSUPPORTED_PLATFORM',
      'KOFFI_MISSING',
      'LIBRARY_MISSING',
      'LATER_FORMAT',
      'NODE_STATE',
    )
  );
}

/** Finds the node that owns `directory` in `members`. */
export async function findSelf(
  directory: NodeDirectory,
  members: readonly NodeInfo[],
): Promise<NodeInfo> {
  const info = await directory.readInfo();
  if (info === undefined) {
    const reason = 'it has no info.yaml; specify the directory of a node';
    throw new DqliteError('STATE_FILES', { file: directory.path, reason });
  }
  const self = members.find(({ id }) => id === info.id);
  if (self === undefined) throw misuse(`it must include node ${info.id}, which owns the directory`);
  return self;
}

function checkMembers(members: readonly NodeInfo[]): void {
  if (!members.some(({ role }) => role === 'voter')) throw misuse('at least one must be a voter');
  if (members.some(({ id }) => id <= 0n)) throw misuse('every member needs an id');
  if (new Set(members.map(({ id }) => id)).size < members.length) {
    throw misuse('it has a duplicate id');
  }
  if (new Set(members.map(({ address }) => address)).size < members.length) {
    throw misuse('it has a duplicate address');
  }
}

function misuse(reason: string): DqliteError {
  return new DqliteError('MISUSE', { what: 'The list of members', reason });
}
