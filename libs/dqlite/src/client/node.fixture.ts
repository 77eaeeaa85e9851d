/** Real nodes over plain TCP, for client tests. */
import {
  DqliteNode,
  BOOTSTRAP_ID,
  generateNodeId,
  type DqliteNodeOptions,
} from '../native/index.js';
import { eventually, freeAddress, tcpNode, temporaryDirectory } from '../native/node.fixture.js';
import { dialTcp } from '../transport/dial.js';
import type { NodeInfo } from '../values.js';
import {
  DqliteClient,
  DqliteConnection,
  LeaderConnector,
  type DqliteClientOptions,
} from './index.js';

export interface TestCluster extends AsyncDisposable {
  readonly nodes: readonly { readonly node: DqliteNode; readonly info: NodeInfo }[];
  readonly servers: () => readonly NodeInfo[];
  client(options?: Partial<DqliteClientOptions>): DqliteClient;
  connect(index?: number): Promise<DqliteConnection>;
  /** Stops the current leader. */
  stopLeader(): Promise<void>;
  /** Stops every node except the leader. */
  stopFollowers(): Promise<void>;
}

/** Node options with an election timeout that is long enough to avoid spurious elections on a busy machine. */
export const STEADY = { networkLatencyMs: 200 } as const;

/**
 * Starts `size` voters in this process. Disposing of the cluster stops them and deletes their files.
 *
 * @param more node options. Election timeouts are short unless you pass {@link STEADY}.
 */
export async function startCluster(
  size: number,
  more: Partial<DqliteNodeOptions> = {},
): Promise<TestCluster> {
  const nodes: { node: DqliteNode; info: NodeInfo }[] = [];
  const directories: { remove(): void }[] = [];
  const clients: DqliteClient[] = [];
  const servers = (): readonly NodeInfo[] => nodes.map(({ info }) => info);
  const connect = (index = 0): Promise<DqliteConnection> =>
    DqliteConnection.connect({ dial: dialTcp, address: nodes[index]?.info.address ?? '' });
  for (let i = 0; i < size; i++) {
    const address = await freeAddress();
    const id = i === 0 ? BOOTSTRAP_ID : generateNodeId(address);
    const directory = temporaryDirectory();
    directories.push(directory);
    const node = tcpNode(address, directory.path, { ...more, id });
    await node.start();
    nodes.push({ node, info: { id, address, role: 'voter' } });
  }
  const first = await connect();
  await eventually('the first node leads', async () => (await first.leader()) !== undefined);
  for (const { info } of nodes.slice(1)) {
    await first.add(info.id, info.address);
    await first.assign(info.id, 'voter');
  }
  first.close();
  const leaderAddress = async (): Promise<string> => {
    const connection = await new LeaderConnector({ dial: dialTcp, servers }).connect();
    connection.close();
    return connection.address;
  };
  return {
    nodes,
    servers,
    connect,
    stopLeader: async () => {
      const leader = await leaderAddress();
      await nodes.find(({ info }) => info.address === leader)?.node.stop();
    },
    stopFollowers: async () => {
      const leader = await leaderAddress();
      const followers = nodes.filter(({ info }) => info.address !== leader);
      await Promise.all(followers.map(({ node }) => node.stop()));
    },
    client: (options = {}) => {
      const client = new DqliteClient({ dial: dialTcp, servers, database: 'test', ...options });
      clients.push(client);
      return client;
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(clients.map((client) => client.close()));
      for (const [index, { node }] of nodes.entries()) {
        if (node.state !== 'running') continue;
        // libdqlite can abort if it stops while it responds to a closed client (dqlite-protocol.md, rule 13). It has
        // processed those requests when it responds on a later connection.
        const later = await connect(index);
        await later.leader().finally(() => later.close());
        await node.stop();
      }
      for (const { node } of nodes) node.close();
      for (const directory of directories) directory.remove();
    },
  };
}
