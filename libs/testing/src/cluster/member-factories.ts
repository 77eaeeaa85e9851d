/** Creates the members of a cluster, in this process or in separate processes. */
import { AddressBook } from '../address-book.js';
import type { TestDaemonArgs } from '../module/index.js';
import type { TestNetwork } from '../network/index.js';
import type { ClusterMember, MemberPlan } from './cluster-member.js';
import { startApplication } from './member-application.js';
import type { MemberModule } from './member-modules.js';
import { ProcessMember, type ModuleFile } from './process/index.js';
import type { ProcessClusterOptions, TestClusterOptions } from './test-cluster-options.js';
import { TestMember } from './test-member.js';

/**
 * Creates one member.
 *
 * @param network the proxies between the members. Without it, members connect to each other directly.
 */
export type MemberFactory<M extends ClusterMember> = (
  plan: MemberPlan,
  network: TestNetwork | undefined,
) => M;

/** The heartbeat interval, in milliseconds. With it, failures are detected within a second or two. */
const HEARTBEAT_INTERVAL_MS = 500;
/** The expected network latency, in milliseconds. A machine under load can still keep up with it. */
const NETWORK_LATENCY_MS = 100;

/** A factory for members that run in this process. */
export function inProcessMembers(
  module: MemberModule,
  options: TestClusterOptions,
): MemberFactory<TestMember> {
  return (plan, network) => {
    const addresses = new AddressBook();
    const { override, configure } = options;
    return new TestMember(plan, (logger, onStopRequest) =>
      startApplication(
        {
          plan,
          module,
          logger,
          addresses,
          daemon: settingsOf(plan, options),
          routes: network?.routesOf(plan.number),
          override,
          configure,
        },
        onStopRequest,
      ),
    );
  };
}

/** A factory for members that run in separate processes. */
export function childProcessMembers(
  application: ModuleFile,
  options: ProcessClusterOptions,
): MemberFactory<ProcessMember> {
  return (plan, network) => {
    const { env = {}, execArgv = [] } = options;
    return new ProcessMember({
      plan,
      application,
      addresses: new AddressBook(),
      daemon: () => settingsOf(plan, options),
      routes: network?.routesOf(plan.number),
      env,
      execArgv,
    });
  };
}

/** The daemon settings for one start of a member. */
function settingsOf(
  plan: MemberPlan,
  {
    heartbeatIntervalMs = HEARTBEAT_INTERVAL_MS,
    daemon = {},
  }: Pick<TestClusterOptions, 'heartbeatIntervalMs' | 'daemon'>,
): TestDaemonArgs {
  return {
    heartbeatIntervalMs,
    networkLatencyMs: NETWORK_LATENCY_MS,
    ...(typeof daemon === 'function' ? daemon(plan) : daemon),
  };
}
