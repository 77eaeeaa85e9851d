/** Finds the leader by querying each member's database through the Core API's tunnel. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { waitFor } from './wait.mjs';

const QUERY_TIMEOUT_MS = 5_000;

/** @typedef {{address: string, stateDir: string}} MemberAt a member, in a separate process or in this one */

/**
 * @template {MemberAt} M
 * @param {readonly M[]} members running members
 * @param {number} timeoutMs
 * @returns {Promise<M>} the member whose database reports itself as the leader
 */
export async function findLeader(members, timeoutMs) {
  return waitFor('the cluster has a leader', timeoutMs, async () => {
    const responses = await Promise.allSettled(members.map(leads));
    return members.find((_, at) => responses[at].status === 'fulfilled' && responses[at].value);
  });
}

/** Whether the member's database reports itself as the leader. */
export function leads(member) {
  return withNode(member, async (node) => (await node.leader())?.address === member.address);
}

/**
 * The Raft configuration in the member's own log.
 *
 * @returns {Promise<import('@microcluster/dqlite').NodeInfo[]>}
 */
export function configurationOf(member) {
  return withNode(member, (node) => node.cluster());
}

async function withNode(member, work) {
  // Imported here because the demo may have to build the package first.
  const { DqliteConnection } = await import('@microcluster/dqlite');
  const connection = await DqliteConnection.connect({
    dial: await tunnelAs(member),
    address: member.address,
    signal: AbortSignal.timeout(QUERY_TIMEOUT_MS),
  });
  try {
    return await work(connection);
  } finally {
    connection.close();
  }
}

/** Returns a dial function that presents the certificate of `member`. */
export async function tunnelAs(member) {
  const { dialTunnel } = await import('@microcluster/dqlite');
  const tls = await identityOf(member);
  return (address, signal) => dialTunnel({ address, ...tls, signal });
}

/** The TLS options for connecting to a database of the member's cluster, with the member's own key pair. */
export async function identityOf({ stateDir }) {
  const pem = (file) => readFile(join(stateDir, file), 'utf8');
  const identity = { certificate: await pem('server.crt'), privateKey: await pem('server.key') };
  return { identity, trusted: await pem('cluster.crt') };
}
