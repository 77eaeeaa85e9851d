/** Queries a daemon's database through the Core API's tunnel to find out whether it is the leader. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DqliteConnection, dialTunnel, type NodeInfo } from '@microcluster/dqlite';

const TIMEOUT_MS = 5_000;

/** A member, in a separate process or in this one. */
export interface MemberAt {
  /** `ip:port` of its Core API. */
  readonly address: string;
  readonly stateDir: string;
}

/** Whether the member's database reports itself as the leader. */
export function leads(member: MemberAt): Promise<boolean> {
  return withNode(member, async (node) => (await node.leader())?.address === member.address);
}

/** The Raft configuration in the member's own log. */
export function configurationOf(member: MemberAt): Promise<NodeInfo[]> {
  return withNode(member, (node) => node.cluster());
}

async function withNode<T>(
  member: MemberAt,
  work: (node: DqliteConnection) => Promise<T>,
): Promise<T> {
  const { identity, trusted } = await identityOf(member);
  const connection = await DqliteConnection.connect({
    dial: (address, signal) => dialTunnel({ address, identity, trusted, signal }),
    address: member.address,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  try {
    return await work(connection);
  } finally {
    connection.close();
  }
}

/** The TLS options for connecting to the member's database, using the member's own key pair. */
export async function identityOf({ stateDir }: MemberAt) {
  const file = (name: string) => readFile(join(stateDir, name), 'utf8');
  const identity = { certificate: await file('server.crt'), privateKey: await file('server.key') };
  return { identity, trusted: await file('cluster.crt') };
}
