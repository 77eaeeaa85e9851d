/** The daemon's interface to the engine that stores the cluster's data: replicated (dqlite) or embedded (sqlite). */
import type { Duplex } from 'node:stream';
import type { Socket } from 'node:net';
import type {
  NodeInfo,
  NodeStatus,
  SqlEngine,
  StallReport,
  TunnelTrust,
} from '@microcluster/dqlite';
import type {
  FollowerProgress,
  Leadership,
  NodeStorage,
  WriteLoad,
} from '@microcluster/dqlite/internal';
import type { EngineName } from '../../settings/daemon-settings.js';
import type { RepairCause } from '../../state/repair-cause.js';
import type { BackupSpace } from './backup-space.js';
import type { CapacityGuard } from './capacity-guard.js';
import type { WriteGuard } from './guarded-engine.js';
import type { ClusterLayout } from './shared-layout.js';

/** How the engine starts. */
export type OpenPlan =
  | { readonly kind: 'bootstrap' }
  | { readonly kind: 'join'; readonly addresses: readonly string[] }
  | {
      readonly kind: 'restart';
      /** If set, a running node that is not ready after `timeouts.ready` calls it, and keeps waiting. */
      readonly onReadyTimeout?: () => Promise<void>;
    };

/** The options for opening the engine. */
export interface OpenOptions {
  readonly plan: OpenPlan;
  /** This member's `ip:port`, which its peers dial. */
  readonly address: string;
  /** The directory of the engine's files. */
  readonly directory: string;
  readonly trust: TunnelTrust;
  /** The members' current addresses. The engine also looks for the leader there. */
  readonly memberAddresses?: () => readonly string[];
  /** Tables that accept new rows while memory is low, or the database is at the limit of the disks. */
  readonly exemptFromMemoryLimit?: readonly string[];
  /** Tables whose updates are accepted then, but not their new rows. */
  readonly exemptUpdates?: readonly string[];
  /** Called with each connection of the SQL client to another member, and the fingerprint that its server presented. */
  readonly onDialed?: (stream: Duplex, address: string, fingerprint: string) => void;
  readonly onDamage?: (found: FoundDamage) => void;
  readonly signal: AbortSignal;
}

/** Damage that does not fail the opening: the node has replaced the file, or has found it when it restarted. */
export interface FoundDamage {
  readonly cause: RepairCause;
  readonly isReplaced: boolean;
}

/** The operations on a dqlite node that verifications, repairs and the choice of the leader need. */
export interface DatabaseNode {
  readonly storage: NodeStorage;
  readonly leadership: Pick<Leadership, 'use' | 'pin' | 'successors' | 'isBusy' | 'pauseReads'>;
  /** Keeps this member from adjusting roles until the returned function is called. */
  pauseRoles(): Promise<() => void>;
  /** Stops the node, and starts the one that `switchFiles` leaves in the directory. If this rejects, close the engine. */
  replace(switchFiles: (signal: AbortSignal) => Promise<void>, signal: AbortSignal): Promise<void>;
}

/** The result of one round of the engine's background loop. */
export interface RuntimeRound {
  readonly isLeader: boolean;
  /** The address of the leader during the round. */
  readonly leader: string;
  readonly members: readonly NodeInfo[];
}

/** The Raft configuration as the leader sees it. */
export interface RaftView {
  /** The leader's address, or `undefined` if there is no leader. */
  readonly leader: string | undefined;
  readonly members: readonly NodeInfo[];
}

/** The part of an engine that membership changes need. */
export type ReplicationMembers = Pick<
  DatabaseRuntime,
  'leader' | 'members' | 'removeMember' | 'transferLeadership'
>;

/** An open engine. After `close()`, every other method rejects. */
export interface DatabaseRuntime {
  readonly name: EngineName;
  /** The id of the database process. `undefined` while none is running, and for the embedded engine. */
  readonly processId: number | undefined;
  /** The status of the database process. Always `running` for the embedded engine. */
  readonly nodeStatus: NodeStatus;
  /** Whether the database process is responsive. Absent for the embedded engine. */
  readonly stalls?: StallReport | undefined;
  /** Absent for the embedded engine. */
  readonly node?: DatabaseNode;
  /** The SQL engine for the data sources. */
  readonly sql: SqlEngine;
  readonly writeLoad: () => WriteLoad;
  /** Whether this member's disk has room for writes. */
  readonly space: WriteGuard;
  /** Whether the voters' disks have room for more data. Absent if this member does not limit it. */
  readonly capacity?:
    | Pick<
        CapacityGuard,
        | 'bytes'
        | 'neededFree'
        | 'loadLimit'
        | 'measureNeededFree'
        | 'requireRoomForUpdates'
        | 'countAsReusable'
      >
    | undefined;
  /** The disk space that backups may use. `openRuntime()` adds it. */
  readonly backupSpace?: BackupSpace;
  /**
   * Rebuilds the database without its free pages, even if `space` rejects writes. Absent for the embedded engine.
   *
   * @returns the Raft index of the compaction
   */
  readonly compact?: (signal: AbortSignal) => Promise<number>;
  /**
   * Resolves when the node has joined the cluster and assumed its role. Its peers must be able to reach it meanwhile.
   */
  ready(signal: AbortSignal): Promise<void>;
  /** The address of the current leader, or `undefined` if there is none. */
  leader(signal: AbortSignal): Promise<string | undefined>;
  /** The leader according to the local node alone, which may be outdated. Rejects if that node does not respond. */
  knownLeader(signal: AbortSignal): Promise<string | undefined>;
  /** How far each node is behind, including this one. `undefined` unless the local node leads. */
  replication(signal: AbortSignal): Promise<readonly FollowerProgress[] | undefined>;
  /** The leader and the nodes at one point in time. The list of nodes is empty while there is no leader. */
  view(signal: AbortSignal): Promise<RaftView>;
  /** The nodes with their roles. */
  members(signal: AbortSignal): Promise<readonly NodeInfo[]>;
  /** The number of voters in force, and each node's settings. Without a leader, it has what was read last. */
  layout(signal: AbortSignal): Promise<ClusterLayout>;
  /** Probes the nodes, and returns those that are offline or about to stop. */
  unavailableMembers(signal: AbortSignal): Promise<readonly NodeInfo[]>;
  /** Adds a node to the Raft configuration as a spare. It need not be running. Idempotent. */
  addMember(node: Pick<NodeInfo, 'id' | 'address'>, signal: AbortSignal): Promise<void>;
  /** Removes a node from the Raft configuration. Idempotent. */
  removeMember(id: bigint, signal: AbortSignal): Promise<void>;
  /**
   * Transfers leadership to the member `id`, or else from this member to any other. It promotes the successor first if
   * that is not a voter.
   *
   * @throws MicroclusterError if there is no other member
   */
  transferLeadership(signal: AbortSignal, id?: bigint): Promise<void>;
  /** If this member is the leader, adjusts the members' roles now instead of in the next round. */
  refreshRoles(): void;
  /** Makes later local reads see everything that is committed now. They fail until a quorum has confirmed that. */
  requireCurrentCopy(): void;
  /** Calls `listener` when this member has been removed from the Raft configuration. The engine is then unusable. */
  onRemoved(listener: () => void): void;
  /** Accepts an inbound TCP connection from a member that offers the dqlite ALPN name. */
  acceptRaw(socket: Socket, head: Buffer): void;
  /** Accepts an inbound, authenticated stream from a member. */
  acceptStream(stream: Duplex, peerCertificate: string): void;
  /** Opens a stream to the local engine, for the control socket. */
  dialLocal(signal: AbortSignal): Promise<Duplex>;
  /** Replaces the keys and the trusted members. */
  updateTrust(trust: TunnelTrust): Promise<void>;
  /**
   * Changes this node's failure domain, which restarts dqlite. If the call rejects, the old domain remains. The
   * embedded engine has no failure domain.
   */
  useFailureDomain(domain: bigint, signal: AbortSignal): Promise<void>;
  /** Transfers leadership and the voter role to another member, if there is one. */
  handover(signal: AbortSignal): Promise<void>;
  /** Stops the engine. Idempotent. */
  close(): Promise<void>;
}
