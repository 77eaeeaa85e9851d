/** The input of the doctor's checks. */
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import type { InsecurePath } from '../../state/insecure-paths.js';
import type { LostMark } from '../../state/recovery-declaration.js';
import type { MemberSummary } from './member-summary.js';
import type { MemberReport } from './report.js';

/** Collected once, then evaluated by pure functions. */
export interface Facts {
  /** The absolute path of the local state directory. */
  readonly stateDir: string;
  /** The local clock. */
  readonly now: Date;
  /** The local member's name and address; `undefined` if it is not in a cluster. */
  readonly self: { readonly name: string; readonly address: string } | undefined;
  /** Why the request to the local control socket failed; `undefined` if it succeeded. */
  readonly daemonError: string | undefined;
  /** What the local daemon reports about formation. */
  readonly formation?: MemberReport['formation'];
  /** The local daemon's ignored settings. Before initialization, `members` does not have its report. */
  readonly settings?: MemberReport['settings'];
  /** The release whose migrations failed at the local member's last start, if any. */
  readonly failedUpdates: SchemaVersions | undefined;
  /** The member table, from the first member that could read it; `undefined` if none could. */
  readonly table: readonly ClusterMember[] | undefined;
  /** Whether `table` has the rows that the daemon read last, because it cannot read them now. */
  readonly isTableStale?: boolean;
  /** Whether a member has only missed the overview's short timeouts, which a slow link or a busy machine can cause. */
  readonly hasBriefTimeout?: boolean;
  /**
   * The last Raft configuration that the local member stored, for use when there is no leader. Empty if unavailable.
   */
  readonly lastNodes: MemberReport['nodes'];
  /** Every member that any record mentions, including the local one. */
  readonly members: readonly MemberFacts[];
  /** The members that cannot reach the local member, if it listens on another address than it advertises. */
  readonly unreachableFrom: readonly string[];
  /** Present if a recovery has stopped the local member. */
  readonly lostMark?: LostMark | undefined;
  /** The machines that run the other side of a split cluster. */
  readonly otherSide?: readonly SplitMember[];
  /** The local member and cluster certificates, for use when the local daemon gives no report. */
  readonly certificates?: MemberReport['certificates'];
  /** Local key files that users other than the owner can access. */
  readonly exposedKeys: readonly string[];
  /** Local keys that were exposed in the past, for use when the local daemon gives no report. */
  readonly recordedKeys: MemberReport['exposed_keys'];
  /** Why no node can run in the local state directory. Only the command collects it, while the database is closed. */
  readonly fileSystemFault?: FileSystemFault | undefined;
  /** Local paths that are writable by accounts that are not allowed to control the daemon. */
  readonly insecurePaths: readonly InsecurePath[];
}

export type FileSystemFault = 'INODES_EXHAUSTED' | 'DIRECT_IO_UNSUPPORTED' | 'STATE_ON_TMPFS';

export interface SplitMember {
  readonly name: string;
  readonly address: string;
  /** Whether its side was recovered without ours. Otherwise ours was recovered without it. */
  readonly isRecovered: boolean;
  /** Whether it has learned of our recovery, and stopped serving. */
  readonly hasStopped?: true;
}

export interface MemberFacts {
  readonly name: string;
  readonly address: string;
  readonly response: MemberResponse;
  /** The state of a member that responds. Only a daemon collects it. */
  readonly summary?: MemberSummary;
  /** The members that reach this one, if the local member does not. */
  readonly reachedBy?: readonly string[];
  /** Whether the command cannot resolve the member's host name, although the daemon may reach it. */
  readonly isUnresolved?: true;
  /** The clock of a member that gives no report because a certificate was rejected. */
  readonly clock?: ClockSkew;
}

/** A member's clock minus the local clock, accurate to within `uncertaintyMs`. */
export interface ClockSkew {
  readonly skewMs: number;
  readonly uncertaintyMs: number;
}

/** The result of requesting a member's report. */
export type MemberResponse =
  | (ClockSkew & { readonly kind: 'report'; readonly report: MemberReport })
  /** The member responds but has no report endpoint, like a Go member. With `isLate`, its report timed out. */
  | { readonly kind: 'no-report'; readonly version: string; readonly isLate?: true }
  /** The member responds, but does not trust the local member. */
  | { readonly kind: 'forbidden'; readonly reason: string }
  | {
      readonly kind: 'unreachable';
      readonly reason: string;
      /** The doctor could not resolve the member's host name, and sent no request. */
      readonly isUnresolved?: true;
      /** The request has timed out, so the member may only be slow. */
      readonly isTimeout?: true;
      /** A recovery has declared the member lost, so no request was sent. */
      readonly isLost?: true;
      /** A server responds, but does not present the cluster certificate. */
      readonly isUntrusted?: true;
    }
  /** No request was sent, because the doctor cannot read the local member's key. */
  | { readonly kind: 'skipped'; readonly reason: string };
