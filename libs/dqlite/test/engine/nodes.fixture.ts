/** Real database processes on loopback. Everything is closed when the test that started it ends. */
import { onTestFinished } from 'vitest';
import {
  DqliteClient,
  DqliteConnection,
  type DqliteClientOptions,
} from '../../src/client/index.js';
import { BOOTSTRAP_ID } from '../../src/native/node-id.js';
import { freeAddress, temporaryDirectory } from '../../src/native/node.fixture.js';
import { RawClient } from '../../src/native/raw-client.fixture.js';
import type { NodeStartOptions } from '../../src/node-host.js';
import { DqliteProcess } from '../../src/process/dqlite-process.js';
import { dialTcp } from '../../src/transport/dial.js';

export const DATABASE = 'test';

type NodeOptions = Partial<
  Pick<NodeStartOptions, 'id' | 'directory' | 'networkLatencyMs' | 'reservedBytes' | 'snapshot'>
> & { readonly reservedTables?: readonly string[] };

export interface TestNode {
  readonly id: bigint;
  readonly address: string;
  readonly directory: string;
  readonly host: DqliteProcess;
  /** The reason for each crash of the database process. */
  readonly crashes: readonly string[];
  /** Starts the node again after `host.stop()`. */
  start(): Promise<void>;
}

/** Starts a node. Without an `id`, it bootstraps a new cluster. */
export async function startNode({
  reservedTables = [],
  ...options
}: NodeOptions = {}): Promise<TestNode> {
  const [host, directory] = [new DqliteProcess(), temporaryDirectory()];
  const settings = {
    id: BOOTSTRAP_ID,
    address: await freeAddress(),
    directory: directory.path,
    transport: { kind: 'tcp' },
    ...options,
  } as const;
  host.storage.reservedTables = reservedTables;
  const crashes: string[] = [];
  host.onStatus((status, reason) => {
    if (status === 'restarting') crashes.push(String(reason?.message));
  });
  onTestFinished(async () => {
    // A faulty engine would delay a graceful stop.
    if (host.status === 'running') host.suspend();
    await host.stop();
    directory.remove();
  });
  await host.start(settings);
  return { ...settings, host, crashes, start: () => host.start(settings) };
}

/** Starts a node and adds it to the cluster of `leader` as a voter. */
export async function addVoter(leader: TestNode, options: NodeOptions): Promise<TestNode> {
  const [node, admin] = [await startNode(options), await connect(leader)];
  await admin.add(node.id, node.address);
  await admin.assign(node.id, 'voter');
  return node;
}

/** Connects for requests that need no database, such as membership changes. */
export async function connect({ address }: TestNode): Promise<DqliteConnection> {
  const connection = await DqliteConnection.connect({ dial: dialTcp, address });
  onTestFinished(() => connection.close());
  return connection;
}

/** Connects and opens the test database. */
export async function open(node: TestNode): Promise<DqliteConnection> {
  const connection = await connect(node);
  await connection.open(DATABASE);
  return connection;
}

/** Opens the test database as a Go client does, without the checks and rewrites of our client. */
export async function openUnrestricted({ address }: TestNode): Promise<RawClient> {
  const client = await RawClient.dial(address);
  onTestFinished(() => client.close());
  await client.open(DATABASE);
  return client;
}

/** A client of the test database that finds the leader among `nodes`. */
export function clientOf(
  nodes: readonly TestNode[],
  options: Partial<DqliteClientOptions> = {},
): DqliteClient {
  const client = new DqliteClient({
    database: DATABASE,
    dial: dialTcp,
    servers: () => nodes.map(({ address }) => ({ address, role: 'voter' })),
    ...options,
  });
  onTestFinished(() => client.close());
  return client;
}

/** A `WITH` clause for the table `n(i)`, which has the numbers from 1 to `count`. */
export function numbers(count: number): string {
  return `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;
}
