/** The files that store a node's identity and its known members, in the directory that it shares with Raft. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { removeFileDurably, syncDirectory, writeFileAtomic } from '../../atomic-file.js';
import { DqliteError, ifExists } from '../../errors/index.js';
import { damagedFiles, fileError } from '../../native/damage.js';
import { generateNodeId } from '../../native/index.js';
import { LOST_VOTE } from '../../native/log-check/votes.js';
import { rejectLaterFormat } from '../../native/log-check/later-format.js';
import { listRaftFiles, METADATA_FILES } from '../../native/raft-files.js';
import type { NodeInfo } from '../../values.js';
import { formatNode, formatNodes, parseNode, parseNodes } from './node-records.js';
import { decideStart, type StartPlan } from './start-plan.js';

/** Only the owner may read and write a node's files. */
export const NODE_FILE_MODE = 0o600;

type NodeFile = 'info.yaml' | 'cluster.yaml' | 'join' | 'removed' | 'first-start' | 'recovering';

/**
 * A node's directory: `info.yaml`, `cluster.yaml`, and the markers `join` and `removed`.
 *
 * A first start writes several files. Their contents are journaled in `first-start` until the node is running, so that
 * a crash cannot leave a partial set of files or change the node's identity.
 */
export class NodeDirectory {
  /** @param path - an existing directory */
  constructor(readonly path: string) {}

  /**
   * Decides how the node starts, and writes the files for a first start.
   *
   * @throws DqliteError `STATE_FILES` if the files are damaged, or contradict each other or the arguments.
   * `NODE_REMOVED` if this node was removed from the cluster. `LATER_FORMAT`.
   */
  async prepareStart(address: string, servers: readonly string[]): Promise<StartPlan> {
    return this.#guard(async () => {
      rejectLaterFormat(this.path);
      const interrupted = await this.#readText('first-start');
      if (interrupted !== undefined) {
        await this.#writeFirstFiles(parseNodes(interrupted, join(this.path, 'first-start')));
      }
      const request = { directory: this.path, address, join: servers };
      const plan = decideStart(await this.#read(), request, generateNodeId);
      // Skip the check after an interrupted first start, which has no data to lose and may leave incomplete Raft files.
      if (plan.kind === 'restart' && interrupted === undefined) await this.#requireVote(plan);
      if (plan.kind !== 'restart') {
        // The first record is this node, and the others are its known servers.
        const self: NodeInfo = { id: plan.id, address, role: 'voter' };
        const records = [self, ...(plan.joining ? plan.servers : [])];
        await this.#write('first-start', formatNodes(records));
        await this.#writeFirstFiles(records);
      }
      return plan;
    });
  }

  /** Completes a first start. Call it once the node is running. */
  async confirmStart(): Promise<void> {
    await this.#remove('first-start');
  }

  /** Undoes {@link prepareStart} after a failed first start, and deletes the files that Raft has written. */
  async revokeStart(): Promise<void> {
    await this.#guard(async () => {
      for (const file of ['join', 'cluster.yaml', 'info.yaml']) {
        await rm(join(this.path, file), { force: true });
      }
      for (const name of await listRaftFiles(this.path)) await rm(join(this.path, name));
      await this.#remove('first-start');
    });
  }

  /** Records that the node was added to the cluster. */
  async markJoined(): Promise<void> {
    await this.#remove('join');
  }

  /** Records that the node was removed from the cluster. {@link prepareStart} throws from now on. */
  async markRemoved(): Promise<void> {
    await this.#write('removed', '');
  }

  /** Stores the member list for the next leader discovery. */
  async writeServers(servers: readonly NodeInfo[]): Promise<void> {
    await this.#write('cluster.yaml', formatNodes(servers));
  }

  /**
   * Records that the membership is being rewritten. {@link prepareStart} throws until {@link confirmRecovery} is
   * called.
   */
  async markRecovering(): Promise<void> {
    await this.#write('recovering', '');
  }

  /** Whether a membership rewrite was started but not completed. */
  async isRecovering(): Promise<boolean> {
    return (await this.#readText('recovering')) !== undefined;
  }

  /** Records that the membership rewrite has completed, or has changed nothing. */
  async confirmRecovery(): Promise<void> {
    await this.#remove('recovering');
  }

  /** Replaces the node's identity. Use it only for a recovery, while the node is stopped. */
  async writeInfo(node: Pick<NodeInfo, 'id' | 'address'>): Promise<void> {
    await this.#write('info.yaml', formatNode(node));
  }

  /**
   * Gives the stopped node's log to a new node. The leader must have removed the old node and added the new one.
   * Idempotent.
   */
  async replaceNode(
    node: Pick<NodeInfo, 'id' | 'address'>,
    servers: readonly NodeInfo[],
  ): Promise<void> {
    await this.writeServers(servers);
    await this.writeInfo(node);
    await this.#remove('removed');
  }

  /** The node's identity, or `undefined` before its first start. */
  async readInfo(): Promise<NodeInfo | undefined> {
    const text = await this.#readText('info.yaml');
    return text === undefined ? undefined : parseNode(text, join(this.path, 'info.yaml'));
  }

  /** The last known member list, or `undefined` before the first start. */
  async readServers(): Promise<readonly NodeInfo[] | undefined> {
    const text = await this.#readText('cluster.yaml');
    return text === undefined ? undefined : parseNodes(text, join(this.path, 'cluster.yaml'));
  }

  /** The node checks Raft's files itself, but would take a voter that has lost all of them for a new node. */
  async #requireVote({ id, servers }: StartPlan): Promise<void> {
    const isVoter = servers.some((server) => server.id === id && server.role === 'voter');
    const names = await listRaftFiles(this.path);
    if (isVoter && !METADATA_FILES.some((name) => names.includes(name))) {
      throw damagedFiles(this.path, LOST_VOTE);
    }
  }

  async #read(): Promise<Parameters<typeof decideStart>[0]> {
    return {
      info: await this.readInfo(),
      servers: await this.readServers(),
      joining: (await this.#readText('join')) !== undefined,
      recovering: await this.isRecovering(),
      removed: (await this.#readText('removed')) !== undefined,
      hasRaftFiles: (await listRaftFiles(this.path)).length > 0,
    };
  }

  /** Writes the files of a first start from its records, `join` first and `info.yaml` last. Idempotent. */
  async #writeFirstFiles(records: readonly NodeInfo[]): Promise<void> {
    const [self, ...servers] = records;
    if (self === undefined) {
      throw new DqliteError('STATE_FILES', {
        file: join(this.path, 'first-start'),
        reason: 'it is empty; delete it',
      });
    }
    if (servers.length > 0) await this.#write('join', '');
    await this.#write('cluster.yaml', formatNodes(servers.length > 0 ? servers : [self]));
    await this.#write('info.yaml', formatNode(self));
    await syncDirectory(this.path);
  }

  #readText(file: NodeFile): Promise<string | undefined> {
    return this.#guard(() => ifExists(readFile(join(this.path, file), 'utf8')));
  }

  #write(file: NodeFile, text: string): Promise<void> {
    return this.#guard(() => writeFileAtomic(join(this.path, file), text, NODE_FILE_MODE));
  }

  #remove(file: NodeFile): Promise<void> {
    return this.#guard(() => removeFileDurably(join(this.path, file)));
  }

  /** Wraps file system errors in an error that names the directory. */
  async #guard<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      throw fileError(this.path, cause);
    }
  }
}
