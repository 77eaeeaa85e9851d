/** Finds the leader by querying each member's database through the Core API's tunnel. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from './wait.mjs';

const QUERY_TIMEOUT_MS = 5_000;

/**
 * @template {import('./member.mjs').Member} M
 * @param {readonly M[]} members running members
 * @param {number} timeoutMs
 * @returns {Promise<M>} the member whose database reports itself as the leader
 */
export async function findLeader(members, timeoutMs) {
  return waitFor('the cluster has a leader', timeoutMs, async () => {
    const responses = await Promise.allSettled(members.map(leadsItself));
    return members.find((_, at) => responses[at].status === 'fulfilled' && responses[at].value);
  });
}

async function leadsItself(member) {
  // Imported here because the demo may have to build the package first.
  const { DqliteConnection } = await import('@microcluster/dqlite');
  const connection = await DqliteConnection.connect({
    dial: await tunnelAs(member),
    address: member.address,
    signal: AbortSignal.timeout(QUERY_TIMEOUT_MS),
  });
  try {
    return (await connection.leader())?.address === member.address;
  } finally {
    connection.close();
  }
}

/** Returns a dial function that presents the certificate of `member`. */
export async function tunnelAs(member) {
  const { dialTunnel } = await import('@microcluster/dqlite');
  const pem = (file) => readFileSync(join(member.stateDir, file), 'utf8');
  const identity = { certificate: pem('server.crt'), privateKey: pem('server.key') };
  const trusted = pem('cluster.crt');
  return (address, signal) => dialTunnel({ address, identity, trusted, signal });
}
