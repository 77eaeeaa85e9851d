/** Providers for heartbeats and for the periodic work that follows each round. */
import type { Provider } from '@nestjs/common';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { HeartbeatService } from '../../cluster/heartbeat/heartbeat-service.js';
import { HeartbeatScheduler } from '../../cluster/heartbeat/heartbeat-scheduler.js';
import { sendHeartbeat } from '../../cluster/heartbeat/send-heartbeat.js';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { ClockWatch } from '../../cluster/clock/clock-watch.js';
import { MemberLeadership } from '../../cluster/leadership/member-leadership.js';
import { WitnessTakeover } from '../../cluster/leadership/witness-takeover.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { Reaper } from '../../cluster/removal/reaper.js';
import { randomDelay, SchemaAutoUpdate } from '../../cluster/upgrade/schema-auto-update.js';
import { peerState, AutoUpdateLock } from '../../cluster/upgrade/auto-update-lock.js';
import { executorOf } from '../../database/sql/typeorm-session.js';
import { ClusterObserver } from '../../operations/events/cluster-observer.js';
import { LeadershipTracker } from '../../operations/metrics/leadership-tracker.js';
import { fetchLagging } from '../../operations/doctor/member-summary.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';
import { INTERNAL_DATA_SOURCE, LOGGER } from './tokens.js';

export const HEARTBEAT_PROVIDERS: Provider[] = [
  provide(
    SchemaAutoUpdate,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      state: StateDirectory,
      lifecycle: DaemonState,
      peers: Peers,
      runtime: MemberRuntime,
      dataSource: INTERNAL_DATA_SOURCE,
    },
    ({ args, identity, state, lifecycle, peers, runtime, dataSource }) => {
      const updates = new SchemaAutoUpdate({
        program: process.env['SCHEMA_UPDATE'] || undefined,
        logger: args.logger,
        delayMs: () => randomDelay(args.heartbeatIntervalMs),
        lock: new AutoUpdateLock({
          identity,
          databasePath: state.databasePath,
          logger: args.logger,
          stateOf: (member, signal) => peerState(peers, member, signal),
          async lagging(signal) {
            const leader = await runtime.opened.leader(signal);
            return leader === undefined ? undefined : fetchLagging(peers, leader, signal);
          },
          async voters(signal) {
            const nodes = await runtime.opened.members(signal);
            return nodes.filter(({ role }) => role === 'voter');
          },
          transaction: (work, signal) =>
            dataSource.withOptions({ internal: true, signal }, () =>
              dataSource.retryableTransaction((manager) => work(executorOf(manager)), {
                idempotent: true,
                signal,
              }),
            ),
        }),
      });
      lifecycle.onTransition(
        ({ name }) => name === 'ready' && updates.recordStart(args.migrations.length),
      );
      return updates;
    },
  ),
  provide(
    HeartbeatService,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      trust: TrustStore,
      peers: Peers,
      runtime: MemberRuntime,
      coreTables: CoreTables,
      hooks: HookRunner,
      updates: SchemaAutoUpdate,
      clock: ClusterClock,
      rebuild: Rebuild,
    },
    ({ args, identity, peers, runtime, hooks, updates, trust, coreTables, clock, rebuild }) =>
      new HeartbeatService({
        trust,
        coreTables,
        intervalMs: args.heartbeatIntervalMs,
        logger: args.logger,
        self: () => ({ name: identity.name, address: identity.address }),
        leader: (signal) => runtime.opened.leader(signal),
        send: (address, info, signal) => sendHeartbeat(peers, address, info, signal),
        clock,
        onRound: async (roles, signal) => {
          if (!rebuild.awaitsRestore) await hooks.run('heartbeat', { signal }, roles);
        },
        onNewerSchema: (newest) => updates.notice(newest),
      }),
  ),
  provide(HeartbeatScheduler, {
    logger: LOGGER,
    identity: MemberIdentity,
    daemon: Daemon,
    runtime: MemberRuntime,
    heartbeats: HeartbeatService,
    watch: LeadershipTracker,
    observer: ClusterObserver,
    reaper: Reaper,
  }),
  provide(MemberLeadership, {
    args: DAEMON_ARGS,
    virtualAddress: EffectiveVirtualAddress,
    daemon: Daemon,
    runtime: MemberRuntime,
    clocks: ClockWatch,
    peers: Peers,
  }),
  provide(WitnessTakeover, {
    args: DAEMON_ARGS,
    daemon: Daemon,
    runtime: MemberRuntime,
    leadership: MemberLeadership,
  }),
];
