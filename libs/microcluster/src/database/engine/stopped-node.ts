/** Reads and changes the Raft identity of a member whose engine is not running. */
import {
  DqliteConnection,
  DqliteProcess,
  rewriteMembership,
  type NodeInfo,
} from '@microcluster/dqlite';
import { BOOTSTRAP_ID, NodeDirectory } from '@microcluster/dqlite/internal';
import { engineFile } from './recorded-engine.js';
import { isolatedTransport } from './standalone-node.js';

/** How long the node may take to load its data and respond, in milliseconds. */
const LOAD_TIMEOUT_MS = 10 * 60_000;

/** The embedded engine has no Raft files. It counts as the only voter, and has nothing to change. */
export class StoppedNode {
  private readonly directory: NodeDirectory;

  /** @param path the member's database directory */
  constructor(private readonly path: string) {
    this.directory = new NodeDirectory(path);
  }

  async id(): Promise<bigint> {
    return (await this.directory.readInfo())?.id ?? BOOTSTRAP_ID;
  }

  /**
   * The last configuration in the node's log. To read it, the node runs briefly without any connection to a peer.
   *
   * @param address the node's current address
   * @throws DqliteError if the node's files are damaged, or if it was removed
   */
  async configuration(address: string, signal: AbortSignal): Promise<readonly NodeInfo[]> {
    if (await this.isEmbedded()) return [{ id: await this.id(), address, role: 'voter' }];
    const { id, servers } = await this.directory.prepareStart(address, []);
    const transport = await isolatedTransport(servers.map((server) => server.address));
    const host = new DqliteProcess();
    const wait = { signal, deadlineMs: LOAD_TIMEOUT_MS };
    let connection: DqliteConnection | undefined;
    try {
      await host.start({ id, address, directory: this.path, transport }, signal);
      connection = await DqliteConnection.connect({
        dial: (_address, timeout) => host.dialLocal(timeout),
        address,
        ...wait,
      });
      return await connection.cluster(wait);
    } finally {
      connection?.close();
      await host.stop();
    }
  }

  /** Appends a configuration to the node's log. This is safe only if the node is the only voter. Idempotent. */
  async rewrite(members: readonly NodeInfo[]): Promise<void> {
    if (await this.isEmbedded()) return;
    await rewriteMembership({ directory: this.path, host: new DqliteProcess(), members });
  }

  /** Gives the node's log to `node`, which the leader has added in its place. Idempotent. */
  replace(node: Pick<NodeInfo, 'id' | 'address'>, members: readonly NodeInfo[]): Promise<void> {
    return this.directory.replaceNode(node, members);
  }

  private async isEmbedded(): Promise<boolean> {
    return (await engineFile.read(this.path)) === 'sqlite';
  }
}
