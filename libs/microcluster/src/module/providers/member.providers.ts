/** Providers that start, stop and describe this member. */
import type { Provider } from '@nestjs/common';
import { ClockWatch } from '../../cluster/clock/clock-watch.js';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { LastMajority } from '../../cluster/clock/last-majority.js';
import { ActiveProviders } from '../../cluster/hooks/active-providers.js';
import { ApplicationPeers } from '../../cluster/hooks/application-peers.js';
import { ClusterState } from '../../cluster/hooks/cluster-state.js';
import { DatabaseHooks } from '../../cluster/hooks/database-hooks.js';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { RunningHooks } from '../../cluster/hooks/running-hooks.js';
import { DaemonConfiguration } from '../../cluster/member/daemon-configuration.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { untilRetry } from '../../cluster/member/startup-retry.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { MemberList } from '../../cluster/records/member-list.js';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { SelfRepair } from '../../cluster/repair/self-repair.js';
import { isInitialized } from '../../cluster/start/is-initialized.js';
import { RecoveryEvidence } from '../../cluster/start/recovery-evidence.js';
import { restartMember } from '../../cluster/start/restart.js';
import { findInterrupted } from '../../cluster/start/undo-interrupted.js';
import { ContractRunner } from '../../cluster/upgrade/contract-runner.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ServerListeners } from '../../http/servers/server-listeners.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { Features } from '../../settings/features.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { RepairHistory } from '../../state/repair-history.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';
import { INTERNAL_DATA_SOURCE, LOGGER } from './tokens.js';

export const MEMBER_PROVIDERS: Provider[] = [
  ActiveProviders,
  HookRunner,
  RunningHooks,
  provide(MemberRuntime, {
    args: DAEMON_ARGS,
    logger: LOGGER,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    listeners: ListenerSet,
    servers: ServerListeners,
    slot: EngineSlot,
    dataSource: INTERNAL_DATA_SOURCE,
    application: ApplicationDataSource,
    features: Features,
  }),
  provide(Rebuild, {
    identity: MemberIdentity,
    logger: LOGGER,
    lifecycle: DaemonState,
    coreTables: CoreTables,
    hookGate: LifecycleHookGate,
    hooks: HookRunner,
  }),
  ClusterClock,
  provide(
    ClockWatch,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      clock: ClusterClock,
      identity: MemberIdentity,
      peers: Peers,
      lifecycle: DaemonState,
      runtime: MemberRuntime,
    },
    ({ args, state, ...deps }) =>
      new ClockWatch({
        ...deps,
        majority: new LastMajority(state),
        probeMs: args.timeouts.probe,
        logger: args.logger,
      }),
  ),
  provide(RecoveryEvidence, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    peers: Peers,
    lifecycle: DaemonState,
  }),
  provide(
    Daemon,
    {
      args: DAEMON_ARGS,
      logger: LOGGER,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      listeners: ListenerSet,
      servers: ServerListeners,
      peers: Peers,
      lifecycle: DaemonState,
      hooks: HookRunner,
      runningHooks: RunningHooks,
      hookGate: LifecycleHookGate,
      upgrades: UpgradeCoordinator,
      coreTables: CoreTables,
      runtime: MemberRuntime,
      management: ManagementServer,
      clockWatch: ClockWatch,
      evidence: RecoveryEvidence,
      rebuild: Rebuild,
      repair: SelfRepair,
      repairs: RepairHistory,
      virtualAddress: EffectiveVirtualAddress,
    },
    (deps) =>
      new Daemon({
        ...deps,
        databaseHooks: new DatabaseHooks({
          hooks: deps.hooks,
          logger: deps.logger,
          timeoutMs: deps.args.timeouts.request,
        }),
        interrupted: () => findInterrupted(deps),
        isInitialized: () => isInitialized(deps.state),
        restart: (signal, waiting) => restartMember(deps, signal, waiting),
        untilRetry: (error, signal) =>
          untilRetry(deps.runtime.opened.sql, error, signal, {
            intervalMs: deps.args.heartbeatIntervalMs,
          }),
      }),
  ),
  provide(ApplicationPeers, { args: DAEMON_ARGS, peers: Peers, runtime: MemberRuntime }),
  provide(ClusterState, {
    applications: ApplicationPeers,
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    daemon: Daemon,
    runtime: MemberRuntime,
    upgrades: UpgradeCoordinator,
    peers: Peers,
    clock: ClusterClock,
    dataSource: ApplicationDataSource,
    declared: DeclaredServers,
  }),
  provide(DaemonConfiguration, {
    applications: ApplicationPeers,
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    declared: DeclaredServers,
    servers: ServerListeners,
    runtime: MemberRuntime,
    peers: Peers,
    failpoints: Failpoints,
  }),
  provide(ContractRunner, {
    args: DAEMON_ARGS,
    daemon: Daemon,
    cluster: ClusterState,
    upgrades: UpgradeCoordinator,
    notices: UpgradeNotices,
    peers: Peers,
    coreTables: CoreTables,
  }),
  provide(MemberList, {
    args: DAEMON_ARGS,
    lifecycle: DaemonState,
    identity: MemberIdentity,
    coreTables: CoreTables,
    upgrades: UpgradeCoordinator,
    peers: Peers,
    runtime: MemberRuntime,
  }),
];
