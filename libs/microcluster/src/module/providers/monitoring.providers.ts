/** Providers for health checks and metrics. */
import { optimisticTransactionsOf } from '@microcluster/dqlite/internal';
import type { Provider } from '@nestjs/common';
import { BusTransport } from '../../cluster/bus/bus-transport.js';
import { presentedExpiries } from '../../cluster/certificates/presented-certificates.js';
import { FormationStatus } from '../../cluster/formation/formation-status.js';
import { HeartbeatService } from '../../cluster/heartbeat/heartbeat-service.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { SelfRepair } from '../../cluster/repair/self-repair.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { WriteLabels } from '../../database/application/write-labels.js';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import { InheritedSockets } from '../../http/listeners/inherited-sockets.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { ExtensionChecks } from '../../extension-api/extension-checks.js';
import { AddressMonitor } from '../../operations/health/address-monitor.js';
import {
  MAX_EVENT_LOOP_DELAY_MS,
  EventLoopMonitor,
} from '../../operations/health/event-loop-monitor.js';
import { fetchLagging } from '../../operations/doctor/member-summary.js';
import { ReadinessProbe, type HealthDeps } from '../../operations/health/readiness-probe.js';
import { Health } from '../../operations/health/health.js';
import { LeaderProbe } from '../../operations/health/leader-probe.js';
import { LoadBalancerDrain } from '../../operations/health/load-balancer-drain.js';
import { LeadershipTracker } from '../../operations/metrics/leadership-tracker.js';
import { MetricsListener, type Probe } from '../../operations/metrics/metrics-listener.js';
import { Metrics } from '../../operations/metrics/metrics.js';
import { takeSnapshot } from '../../operations/metrics/snapshot.js';
import { LoadShedder } from '../../operations/overload/load-shedder.js';
import { WriteMonitor } from '../../operations/overload/write-monitor.js';
import { ClusterAddress } from '../../operations/virtual-address/cluster-address.js';
import { HOLDER_CHECK } from '../../operations/virtual-address/holder-check.js';
import { RANK_CHECKS } from '../../operations/virtual-address/rank.js';
import { VirtualAddress } from '../../operations/virtual-address/virtual-address.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { provide } from './provide.js';
import { HEALTH_DEPS, LOGGER } from './tokens.js';

export const MONITORING_PROVIDERS: Provider[] = [
  LeadershipTracker,
  LoadBalancerDrain,
  provide(EventLoopMonitor, {}, () => new EventLoopMonitor(MAX_EVENT_LOOP_DELAY_MS)),
  provide(
    AddressMonitor,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      listeners: ListenerSet,
      runtime: MemberRuntime,
      virtualAddress: EffectiveVirtualAddress,
    },
    ({ args: { logger }, identity, listeners, runtime, virtualAddress }) => {
      const boundAddress = () => listeners.addressOf(CORE_LISTENER);
      const monitor = new AddressMonitor({ identity, boundAddress, virtualAddress, logger });
      // Check in every round, so that the monitor sees an IP before it is lost, even if no client probes the readiness.
      runtime.onRound(async () => void (await monitor.check()));
      return monitor;
    },
  ),
  provide(
    HEALTH_DEPS,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      listeners: ListenerSet,
      daemon: Daemon,
      runtime: MemberRuntime,
      eventLoop: EventLoopMonitor,
      checks: ExtensionChecks,
      formation: FormationStatus,
      addresses: AddressMonitor,
      repair: SelfRepair,
      peers: Peers,
      drain: LoadBalancerDrain,
    },
    ({
      args,
      state,
      identity,
      listeners,
      checks,
      addresses,
      repair,
      peers,
      drain,
      ...deps
    }): HealthDeps => ({
      ...deps,
      isDraining: () => drain.hasBegun,
      isListening: () => listeners.has(CORE_LISTENER),
      diskFailure: () => repair.pending?.damage ?? deps.runtime.diskFailure,
      lostAddress: () => addresses.check(),
      certificates: () => presentedExpiries({ identity, state }),
      extraChecks: () => checks.readiness(),
      replication: { identity, lagging: (leader, signal) => fetchLagging(peers, leader, signal) },
      timeoutMs: args.timeouts.probe,
    }),
  ),
  provide(Health, { deps: HEALTH_DEPS }, ({ deps }) => new Health(deps)),
  provide(ReadinessProbe, { deps: HEALTH_DEPS }, ({ deps }) => new ReadinessProbe(deps)),
  provide(LeaderProbe, {
    args: DAEMON_ARGS,
    identity: MemberIdentity,
    daemon: Daemon,
    health: Health,
    probe: ReadinessProbe,
    drain: LoadBalancerDrain,
  }),
  provide(
    Metrics,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      daemon: Daemon,
      runtime: MemberRuntime,
      hookGate: LifecycleHookGate,
      slot: EngineSlot,
      watch: LeadershipTracker,
      heartbeats: HeartbeatService,
      bus: BusTransport,
      backups: ScheduledBackups,
      application: ApplicationDataSource,
    },
    ({ args, state, identity, hookGate, slot, application, ...deps }) => {
      const metrics = new Metrics(
        () =>
          takeSnapshot({
            ...deps,
            identity,
            version: args.version,
            certificates: () => presentedExpiries({ identity, state }),
            databasePath: state.databasePath,
            optimistic: optimisticTransactionsOf(application).stats,
          }),
        (collect) => hookGate.runWithPriority(collect),
        args.witness,
      );
      slot.observe(metrics.observeTransaction);
      return metrics;
    },
  ),
  provide(LoadShedder, { runtime: MemberRuntime, logger: LOGGER }),
  provide(WriteMonitor, {
    runtime: MemberRuntime,
    labels: WriteLabels,
    listeners: ListenerSet,
    shedder: LoadShedder,
  }),
  provide(ClusterAddress, {
    args: DAEMON_ARGS,
    effective: EffectiveVirtualAddress,
    identity: MemberIdentity,
    lifecycle: DaemonState,
    runtime: MemberRuntime,
    coreTables: CoreTables,
    peers: Peers,
  }),
  provide(VirtualAddress, {
    args: DAEMON_ARGS,
    effective: EffectiveVirtualAddress,
    daemon: Daemon,
    checks: ExtensionChecks,
    health: Health,
    listeners: ListenerSet,
  }),
  provide(
    MetricsListener,
    {
      args: DAEMON_ARGS,
      metrics: Metrics,
      health: Health,
      leader: LeaderProbe,
      virtualAddress: VirtualAddress,
      inherited: InheritedSockets,
      identity: MemberIdentity,
    },
    ({ args, metrics, health, leader, virtualAddress, inherited, identity }) => {
      const probes = new Map<string, Probe>([
        [HOLDER_CHECK, () => virtualAddress.check()],
        ...RANK_CHECKS.map(
          ({ path, rank }) => [path, () => virtualAddress.checkRank(rank)] as const,
        ),
        ['/livez', async () => health.live()],
        ['/readyz', () => health.ready()],
        ['/rolloutz', () => health.rollout()],
        ['/leaderz', () => leader.check()],
      ]);
      const { address } = args.metrics;
      return new MetricsListener(address, metrics, probes, inherited, args.logger, identity);
    },
  ),
];
