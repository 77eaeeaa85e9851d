/**
 * Decides from a directory's files whether a node bootstraps, joins or restarts (dqlite-protocol.md, "Files of a
 * node").
 */
import { DqliteError } from '../../errors/index.js';
import { BOOTSTRAP_ID } from '../../native/index.js';
import type { NodeInfo } from '../../values.js';

/** The files that were found in a directory. */
export interface DirectoryContent {
  /** `info.yaml`: the node's identity. */
  readonly info: NodeInfo | undefined;
  /** `cluster.yaml`: the last known member list. */
  readonly servers: readonly NodeInfo[] | undefined;
  /** `join`: the node still has to be added to the cluster. */
  readonly joining: boolean;
  /** `removed`: the node was removed from the cluster. */
  readonly removed: boolean;
  /** `recovering`: a membership rewrite was started but not completed. */
  readonly recovering: boolean;
  /** Whether the directory contains any of Raft's files. */
  readonly hasRaftFiles: boolean;
}

/** The start that the caller requests. */
export interface StartRequest {
  readonly directory: string;
  readonly address: string;
  /** The addresses of the members to join, or an empty list for a new cluster. Ignored if the node already exists. */
  readonly join: readonly string[];
}

/** How the node starts. */
export interface StartPlan {
  readonly kind: 'bootstrap' | 'join' | 'restart';
  readonly id: bigint;
  readonly address: string;
  readonly servers: readonly NodeInfo[];
  /** Whether the node must first request to be added to the cluster. */
  readonly joining: boolean;
}

/**
 * Plans the start for a directory with `content`.
 *
 * @param newId - generates the id of a joining node
 * @throws DqliteError `STATE_FILES` if the files contradict each other or the request, or `NODE_REMOVED`
 */
export function decideStart(
  content: DirectoryContent,
  request: StartRequest,
  newId: (address: string) => bigint,
): StartPlan {
  const { directory, address } = request;
  const { info, servers, joining } = content;
  const invalid = (reason: string): DqliteError =>
    new DqliteError('STATE_FILES', { file: directory, reason });
  if (info === undefined && servers === undefined) {
    if (content.hasRaftFiles) {
      throw invalid('it holds Raft files but no info.yaml; restore info.yaml and cluster.yaml');
    }
    return firstStart(request, newId);
  }
  if (info === undefined || servers === undefined) {
    const missing = info === undefined ? 'info.yaml' : 'cluster.yaml';
    throw invalid(`inconsistent info.yaml and cluster.yaml; restore ${missing}, which is missing`);
  }
  if (content.removed) {
    throw new DqliteError('NODE_REMOVED', { id: info.id, address: info.address, directory });
  }
  if (content.recovering) {
    throw invalid('a recovery was interrupted; repeat the recovery before starting the node');
  }
  if (info.address !== address) {
    throw invalid(
      `address "${address}" does not match "${info.address}" in info.yaml; use that address again, or change ` +
        'it with a recovery',
    );
  }
  // With a wrong ID, the node would conclude that it was removed. An ID of 0 means that it is not known yet.
  const listedId = servers.find((server) => server.address === address)?.id ?? 0n;
  if (!joining && listedId !== 0n && listedId !== info.id) {
    throw invalid(
      `this node has the ID ${info.id} in info.yaml, but ${listedId} in cluster.yaml; correct the file that ` +
        'differs from the cluster.yaml of another node',
    );
  }
  if (joining && info.id === BOOTSTRAP_ID) {
    throw invalid("bootstrap node can't join a cluster; empty the directory to join");
  }
  return { kind: 'restart', id: info.id, address, servers, joining };
}

function firstStart(
  { address, join }: StartRequest,
  newId: (address: string) => bigint,
): StartPlan {
  if (join.length === 0) {
    const self: NodeInfo = { id: BOOTSTRAP_ID, address, role: 'voter' };
    return { kind: 'bootstrap', id: BOOTSTRAP_ID, address, servers: [self], joining: false };
  }
  // Use the id 0, because the members' ids are unknown until the leader reports them.
  const servers = join.map((server): NodeInfo => ({ id: 0n, address: server, role: 'voter' }));
  return { kind: 'join', id: newId(address), address, servers, joining: true };
}
