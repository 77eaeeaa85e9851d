/** A single-node cluster without networking, for working on a directory that no daemon is using. */
import { writeFile } from 'node:fs/promises';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import {
  DqliteApp,
  DqliteEngine,
  DqliteProcess,
  type Dial,
  type NodeTransport,
  type SqlEngine,
} from '@microcluster/dqlite';
import type { NodeStorage } from '@microcluster/dqlite/internal';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { DATABASE_NAME } from './dqlite-runtime.js';
import { allocatableMemory, usableMemory } from './memory-model.js';
import { processMemory } from './process-memory.js';

/** How long the node may take to become the leader. */
const READY_TIMEOUT_MS = 60_000;
/** The node has no peers, so its election need not allow for network latency. */
const LATENCY_MS = 10;
/** The kernel kills a process with this `oom_score_adj` before any other. */
const MAX_OOM_SCORE = 1000;

/** An open node and its database. */
export interface StandaloneNode {
  readonly sql: SqlEngine;
  /** Absent for the embedded engine. */
  readonly storage?: NodeStorage;
  /** Limits the node to the memory that it could get now. Absent for the embedded engine. */
  limitMemory?(signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
  /**
   * Kills the node immediately, which is safe only if its files are no longer needed. You must still call
   * {@link close}.
   */
  abandon(): void;
}

/**
 * Opens the node in `directory`, or bootstraps a new one. Its Raft configuration must have no other voter.
 *
 * @param address the node's address in its Raft configuration. Nothing listens on it.
 * @param isTemporary whether the node never restarts, so that its database may take all free memory. If the memory
 *   runs out anyway, the kernel kills this node instead of the daemon.
 * @throws DqliteError if the node fails to start
 */
export async function openStandaloneNode(
  directory: string,
  address: string,
  signal?: AbortSignal,
  isTemporary = false,
): Promise<StandaloneNode> {
  const host = new DqliteProcess();
  const dial: Dial = (_address, timeout) => host.dialLocal(timeout);
  const app = await DqliteApp.open({
    directory,
    address,
    host,
    dial,
    networkLatencyMs: LATENCY_MS,
    transport: await isolatedTransport(),
  });
  const sql = new DqliteEngine({ client: app.client(DATABASE_NAME) });
  const close = async () => {
    await sql.close();
    await app.close();
  };
  const abandon = () => {
    host.suspend();
  };
  const storage = host.storage;
  const limitMemory = async (caller: AbortSignal): Promise<void> => {
    // Without a measurement, the node has no limit, like that of a daemon.
    const memory = await processMemory(host.pid ?? process.pid).catch(() => undefined);
    if (memory === undefined) return;
    const usable = isTemporary ? 0 : usableMemory(memory);
    const deadline = anySignal(timeLimit(READY_TIMEOUT_MS), caller);
    await storage.setMemory(usable, deadline, allocatableMemory(memory));
  };
  try {
    const deadline = anySignal(timeLimit(READY_TIMEOUT_MS), signal);
    if (isTemporary && host.pid !== undefined) await raiseOomScore(host.pid);
    await limitMemory(deadline);
    await app.ready(deadline);
    await sql.open(signal && { signal });
    return { sql, storage, limitMemory, close, abandon };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Ignores a failure, because a sandbox may hide the file, and the node also works without the score. */
async function raiseOomScore(pid: number): Promise<void> {
  await writeFile(`/proc/${pid}/oom_score_adj`, String(MAX_OOM_SCORE)).catch(() => undefined);
}

/**
 * A transport that no peer trusts, and that trusts no peer.
 *
 * @param peers the addresses that the node would otherwise dial in vain
 */
export async function isolatedTransport(peers: readonly string[] = []): Promise<NodeTransport> {
  const keyPair = await generateKeyPair({ commonName: 'standalone' });
  return {
    kind: 'tunnel',
    identity: keyPair,
    serving: keyPair,
    trustedServers: [keyPair.certificate],
    trustedPeers: [],
    blockedAddresses: peers,
  };
}
