/** Requests and responses as plain values, which the codec encodes and decodes. */
import type { NodeRole, SqlParameter, SqlValue } from '../values.js';

/** How far a node had applied the Raft log when it sent a response. Only the pinned engine reports it. */
export interface Position {
  /** The node's current term. */
  readonly term: number;
  /** The index of the last applied entry. */
  readonly index: number;
  /** The term of that entry, or 0 if the node does not know it. */
  readonly entryTerm: number;
  /** Whether the node considers itself the leader, and has applied everything that was committed up to its term. */
  readonly isLeader: boolean;
  readonly nodeId: bigint;
  /** The index of the node's latest configuration, which need not be committed. */
  readonly configurationIndex: number;
}

/** A client request (dqlite-protocol.md, "Requests"). */
export type Request =
  | { readonly type: 'leader' }
  | { readonly type: 'client'; readonly id: bigint }
  | { readonly type: 'open'; readonly name: string; readonly isLocal?: boolean }
  | { readonly type: 'prepare'; readonly sql: string }
  | {
      readonly type: 'exec' | 'query';
      readonly statement: number;
      readonly parameters: readonly SqlParameter[];
    }
  | {
      readonly type: 'exec-sql' | 'query-sql';
      readonly sql: string;
      readonly parameters: readonly SqlParameter[];
    }
  | { readonly type: 'finalize'; readonly statement: number }
  | { readonly type: 'add'; readonly id: bigint; readonly address: string }
  | { readonly type: 'assign'; readonly id: bigint; readonly role: NodeRole }
  | { readonly type: 'remove'; readonly id: bigint }
  | { readonly type: 'dump'; readonly name: string }
  | { readonly type: 'cluster' }
  /** An `id` of 0 selects any other voter. */
  | { readonly type: 'transfer'; readonly id: bigint }
  | { readonly type: 'describe'; readonly withReplication?: boolean }
  | { readonly type: 'weight'; readonly weight: bigint };

/** A member in the response to `cluster`. The role is undefined if we do not know its number. */
export interface ServerEntry {
  readonly id: bigint;
  readonly address: string;
  readonly role: NodeRole | undefined;
}

/** A file of a dumped database. */
export interface DumpedFile {
  readonly name: string;
  readonly content: Buffer;
}

/** One part of a result. If `done` is false, the server sends another part without a further request. */
export interface RowsPart {
  readonly type: 'rows';
  readonly columns: readonly string[];
  readonly rows: SqlValue[][];
  readonly done: boolean;
}

/** A node's response (dqlite-protocol.md, "Responses"). */
export type Response =
  | { readonly type: 'failure'; readonly code: number; readonly message: string }
  | { readonly type: 'server'; readonly id: bigint; readonly address: string }
  | { readonly type: 'welcome'; readonly heartbeatMs: bigint }
  | { readonly type: 'servers'; readonly servers: readonly ServerEntry[] }
  | { readonly type: 'database'; readonly id: number }
  | { readonly type: 'statement'; readonly id: number; readonly parameterCount: number }
  | {
      readonly type: 'result';
      readonly lastInsertId: number | bigint;
      readonly rowsAffected: number;
    }
  | RowsPart
  | { readonly type: 'empty' }
  | { readonly type: 'files'; readonly files: readonly DumpedFile[] }
  | {
      readonly type: 'metadata';
      readonly failureDomain: bigint;
      readonly weight: bigint;
      readonly replication?: readonly ReplicationEntry[];
    };

/** A leader's measurements of one node. Only the pinned engine reports them. */
export interface ReplicationEntry {
  readonly id: bigint;
  /** How long the node takes to store an entry, or how long it has been silent. Near 0 for a healthy node. */
  readonly lagMs: number;
  /** The bytes of the log and the snapshot that the node lacks. */
  readonly missingBytes: number;
  readonly isLoadingSnapshot: boolean;
  /**
   * Whether it has stored what the leader had when it began to replicate to this node. After an election or a promotion,
   * this is false for a few round trips, and `lagMs` starts at 0.
   */
  readonly hasStored: boolean;
}
