/** Providers that start, stop and describe this member. */
import type { Provider } from '@nestjs/common';
import type { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState } from '../../cluster/hooks/cluster-state.js';
import { DatabaseHooks } from '../../cluster/hooks/database-hooks.js';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { DaemonConfiguration } from '../../cluster/member/daemon-configuration.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { MemberList } from '../../cluster/records/member-list.js';
import { isInitialized } from '../../cluster/start/holds-member.js';
import { restartMember } from '../../cluster/start/restart.js';
import { undoInterrupted } from '../../cluster/start/undo-interrupted.js';
import { ContractRunner } from '../../cluster/upgrade/contract-runner.js';
import { SchemaGate } from '../../cluster/upgrade/schema-gate.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ServerListeners } from '../../http/servers/server-listeners.js';
import { Features } from '../../settings/features.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { INTERNAL_DATA_SOURCE } from './database.providers.js';

export const MEMBER_PROVIDERS: Provider[] = [
  HookRunner,
  {
    provide: MemberRuntime,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      ListenerSet,
      ServerListeners,
      EngineSlot,
      INTERNAL_DATA_SOURCE,
      ApplicationDataSource,
      Features,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      listeners: ListenerSet,
      servers: ServerListeners,
      slot: EngineSlot,
      dataSource: DqliteDataSource,
      application: ApplicationDataSource,
      features: Features,
    ) =>
      new MemberRuntime({
        args,
        state,
        identity,
        trust,
        listeners,
        servers,
        slot,
        dataSource,
        application,
        features,
        logger: args.logger,
      }),
  },
  {
    provide: Daemon,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      Failpoints,
      ListenerSet,
      ServerListeners,
      Peers,
      DaemonState,
      HookRunner,
      LifecycleHookGate,
      SchemaGate,
      ClusterRecords,
      MemberRuntime,
      ManagementServer,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      listeners: ListenerSet,
      servers: ServerListeners,
      peers: Peers,
      life: DaemonState,
      hooks: HookRunner,
      hookGate: LifecycleHookGate,
      schema: SchemaGate,
      records: ClusterRecords,
      runtime: MemberRuntime,
      management: ManagementServer,
    ) => {
      const { logger } = args;
      const startupDeps = { args, state, identity, trust, failpoints, runtime, logger };
      return new Daemon({
        args,
        state,
        identity,
        trust,
        listeners,
        servers,
        life,
        hooks,
        hookGate,
        runtime,
        logger,
        databaseHooks: new DatabaseHooks({ hooks, logger, timeoutMs: args.timeouts.request }),
        isInitialized: async () => {
          await undoInterrupted(startupDeps);
          return isInitialized(state);
        },
        restart: (signal, waiting) =>
          restartMember(
            { ...startupDeps, peers, schema, records, life, management },
            signal,
            waiting,
          ),
      });
    },
  },
  {
    provide: ClusterState,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      Daemon,
      MemberRuntime,
      SchemaGate,
      Peers,
      ApplicationDataSource,
      DeclaredServers,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      daemon: Daemon,
      runtime: MemberRuntime,
      schema: SchemaGate,
      peers: Peers,
      application: ApplicationDataSource,
      declared: DeclaredServers,
    ) =>
      new ClusterState({
        args,
        state,
        identity,
        trust,
        daemon,
        runtime,
        schema,
        peers,
        declared,
        dataSource: application,
      }),
  },
  {
    provide: DaemonConfiguration,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      DeclaredServers,
      ServerListeners,
      MemberRuntime,
      Peers,
      Failpoints,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      declared: DeclaredServers,
      servers: ServerListeners,
      runtime: MemberRuntime,
      peers: Peers,
      failpoints: Failpoints,
    ) =>
      new DaemonConfiguration({
        args,
        state,
        identity,
        declared,
        servers,
        runtime,
        peers,
        failpoints,
      }),
  },
  {
    provide: ContractRunner,
    inject: [DAEMON_ARGS, Daemon, ClusterState, SchemaGate, UpgradeNotices, Peers],
    useFactory: (
      args: ParsedDaemonArgs,
      daemon: Daemon,
      cluster: ClusterState,
      schema: SchemaGate,
      notices: UpgradeNotices,
      peers: Peers,
    ) => new ContractRunner({ args, daemon, cluster, schema, notices, peers }),
  },
  {
    provide: MemberList,
    inject: [DAEMON_ARGS, DaemonState, MemberIdentity, ClusterRecords, SchemaGate, Peers],
    useFactory: (
      args: ParsedDaemonArgs,
      life: DaemonState,
      identity: MemberIdentity,
      records: ClusterRecords,
      schema: SchemaGate,
      peers: Peers,
    ) => new MemberList(args, () => life.databaseStatus(), identity, records, schema, peers),
  },
];
