/** Identifiers of nodes in the Raft configuration. */
import { createHash, randomBytes } from 'node:crypto';

/** The identifier that libdqlite bootstraps a new cluster with (dqlite-protocol.md, "Files of a node"). */
export const BOOTSTRAP_ID = 0x2dc171858c3155ben;

/**
 * Generates an identifier for a joining node. It is random, positive even as a signed 64-bit integer, and never one of
 * the values that make libdqlite bootstrap a cluster.
 *
 * @param address the node's address, which is mixed in as libdqlite does
 */
export function generateNodeId(address: string): bigint {
  for (;;) {
    const digest = createHash('sha256').update(address).update(randomBytes(16)).digest();
    const id = BigInt.asUintN(63, digest.readBigUInt64LE(0));
    if (id > 1n && id !== BOOTSTRAP_ID) return id;
  }
}
