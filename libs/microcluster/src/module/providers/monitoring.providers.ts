/** Providers for health checks and metrics. */
import type { Provider } from '@nestjs/common';
import { BusTransport } from '../../cluster/bus/bus-transport.js';
import { presentedExpiries } from '../../cluster/certificates/presented-certificates.js';
import { FormationStatus } from '../../cluster/formation/formation-status.js';
import { HeartbeatService } from '../../cluster/heartbeat/heartbeat-service.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import { InheritedSockets } from '../../http/listeners/inherited-sockets.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { ExtensionChecks } from '../../operations/features/extension-checks.js';
import { AddressMonitor } from '../../operations/health/address-monitor.js';
import {
  MAX_EVENT_LOOP_DELAY_MS,
  EventLoopMonitor,
} from '../../operations/health/event-loop-monitor.js';
import { Health } from '../../operations/health/health.js';
import { LeadershipTracker } from '../../operations/metrics/leadership-tracker.js';
import { MetricsListener } from '../../operations/metrics/metrics-listener.js';
import { Metrics } from '../../operations/metrics/metrics.js';
import { takeSnapshot } from '../../operations/metrics/snapshot.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';

export const MONITORING_PROVIDERS: Provider[] = [
  LeadershipTracker,
  { provide: EventLoopMonitor, useFactory: () => new EventLoopMonitor(MAX_EVENT_LOOP_DELAY_MS) },
  {
    provide: AddressMonitor,
    inject: [DAEMON_ARGS, MemberIdentity, ListenerSet, MemberRuntime],
    useFactory: (
      { logger }: ParsedDaemonArgs,
      identity: MemberIdentity,
      listeners: ListenerSet,
      runtime: MemberRuntime,
    ) => {
      const boundAddress = () => listeners.addressOf(CORE_LISTENER);
      const monitor = new AddressMonitor({ identity, boundAddress, logger });
      // The monitor must see an IP before it is lost, also if no client probes the readiness.
      runtime.onRound(async () => void (await monitor.check()));
      return monitor;
    },
  },
  {
    provide: Health,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      ListenerSet,
      Daemon,
      MemberRuntime,
      EventLoopMonitor,
      ExtensionChecks,
      FormationStatus,
      AddressMonitor,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      listeners: ListenerSet,
      daemon: Daemon,
      runtime: MemberRuntime,
      eventLoop: EventLoopMonitor,
      checks: ExtensionChecks,
      formation: FormationStatus,
      addresses: AddressMonitor,
    ) =>
      new Health({
        daemon,
        runtime,
        formation,
        eventLoop,
        isListening: () => listeners.has(CORE_LISTENER),
        lostAddress: () => addresses.check(),
        certificates: () => presentedExpiries({ identity, state }),
        extraChecks: () => checks.readiness(),
        timeoutMs: args.timeouts.probe,
      }),
  },
  {
    provide: Metrics,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      Daemon,
      MemberRuntime,
      LifecycleHookGate,
      EngineSlot,
      LeadershipTracker,
      HeartbeatService,
      BusTransport,
      ScheduledBackups,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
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
    ) => {
      const metrics = new Metrics(
        () =>
          takeSnapshot({
            identity,
            daemon,
            runtime,
            watch,
            heartbeats,
            bus,
            backups,
            version: args.version,
            certificates: () => presentedExpiries({ identity, state }),
            databasePath: state.databasePath,
          }),
        (collect) => hookGate.runWithPriority(collect),
      );
      slot.observe(metrics.observeTransaction);
      return metrics;
    },
  },
  {
    provide: MetricsListener,
    inject: [DAEMON_ARGS, Metrics, Health, InheritedSockets],
    useFactory: (
      args: ParsedDaemonArgs,
      metrics: Metrics,
      health: Health,
      inherited: InheritedSockets,
    ) => {
      const probes = new Map([
        ['/livez', async () => health.live()],
        ['/readyz', () => health.ready()],
        ['/rolloutz', () => health.rollout()],
      ]);
      return new MetricsListener(args.metrics.address, metrics, probes, inherited, args.logger);
    },
  },
];
