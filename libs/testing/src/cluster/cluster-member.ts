/** The interface of a test cluster's members, whether they run in this process or in separate ones. */
import type { MicroclusterClient } from '@microcluster/nest/client';

/** Whether the member is running, is paused, was stopped gracefully, or was killed. */
export type MemberState = 'running' | 'paused' | 'stopped' | 'killed';

/** The identity of a member, which is known before its application is created. */
export interface MemberPlan {
  /** Numbered from 1. */
  readonly number: number;
  /** `n1`, `n2`, ... */
  readonly name: string;
  /** `ip:port` of its Core API. */
  readonly address: string;
  readonly stateDir: string;
}

/** A real member, with its own Nest application, state directory and database process. */
export interface ClusterMember extends MemberPlan {
  readonly state: MemberState;
  /** A client of the member's control socket. */
  readonly client: MicroclusterClient;
  /**
   * Whether pausing freezes the whole member. If not, the member shares the test's process and must also be
   * disconnected from the network.
   */
  readonly standsStillAlone: boolean;

  /**
   * Whether it is the database leader.
   *
   * @throws Error if `signal` aborts before the member responds
   */
  leads(signal: AbortSignal): Promise<boolean>;
  /**
   * The last lines of its log. The full log is in `<stateDir>.log`.
   *
   * @param count the number of lines. Default 50.
   */
  logs(count?: number): string;

  /** Starts its application in its state directory. Call it again to restart a stopped or killed member. */
  start(): Promise<void>;
  /** Shuts its application down gracefully, as SIGTERM would. A leader transfers leadership first. Idempotent. */
  stop(): Promise<void>;
  /** See `TestCluster.kill`. Idempotent. */
  kill(): Promise<void>;
  /**
   * See `TestCluster.pause`.
   *
   * @throws Error if the member is not running
   */
  pause(): void;
  /** Resumes a paused member. Does nothing if it is not paused. */
  resume(): void;
  /** Kills the member and closes its client. It cannot be used afterward. */
  close(): Promise<void>;
}
