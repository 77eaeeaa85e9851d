/** The options of a test cluster. */
import type { TestDaemonArgs } from '../module/index.js';
import type { MemberPlan } from './cluster-member.js';
import type { ConfigureApplication, MemberOverride, ProcessDaemonArgs } from './process/index.js';

/** The options that apply wherever the members run. */
export interface ClusterOptions {
  /**
   * The number of members. Default 3, the smallest cluster that tolerates the loss of any one member. On macOS, the
   * default and the maximum are 1, and the member runs on the embedded engine.
   */
  readonly members?: number;
  /**
   * Puts a proxy between each pair of members. `partition` and `slow` require it, and so does `pause` for members in
   * the test's process. Default `false`: members connect to each other directly.
   */
  readonly network?: boolean;
  /** Forms the cluster: the first member bootstraps it and the others join. Default `true`. */
  readonly form?: boolean;
  /** The configuration that is passed to the bootstrap and join hooks. Default: empty. */
  readonly config?: Readonly<Record<string, string>>;
  /**
   * The interval between heartbeats and role checks, in milliseconds, from 100 to 3,600,000. Default 500. A shorter
   * interval detects failures sooner but adds load. A longer one is closer to the production default of 10,000.
   */
  readonly heartbeatIntervalMs?: number;
  /** The timeout for the new cluster to become healthy, in milliseconds. Default 120,000. */
  readonly limitMs?: number;
}

/** The options of a cluster whose members run in the test's process. */
export interface TestClusterOptions extends ClusterOptions {
  /**
   * Settings for all members, or a function that returns them for each. They override the application's and the
   * cluster's settings. For example, `({ number }) => ({ witness: number === 3 })` makes the third member a witness.
   */
  readonly daemon?: TestDaemonArgs | ((member: MemberPlan) => TestDaemonArgs);
  /** Called with the builder of each application, to override guards and providers. */
  readonly override?: MemberOverride;
  /** Called with each application before it is initialized, like the `configure` option of `runDaemon`. */
  readonly configure?: ConfigureApplication;
}

/** The options of a cluster whose members run in separate processes. */
export interface ProcessClusterOptions extends ClusterOptions {
  /**
   * Settings for all members, or a function that returns them for each. They override the application's and the
   * cluster's settings.
   */
  readonly daemon?: ProcessDaemonArgs | ((member: MemberPlan) => ProcessDaemonArgs);
  /** Environment variables to add to those that the processes inherit from the test. Default: none. */
  readonly env?: Readonly<Record<string, string>>;
  /** Arguments for Node, such as `['--import', '@swc-node/register/esm-register']`. Default: none. */
  readonly execArgv?: readonly string[];
}

/** The options for closing a cluster. */
export interface CloseOptions {
  /** Keeps the logs and state, and prints their location. Default: true if something has already failed. */
  readonly failed?: boolean;
}
