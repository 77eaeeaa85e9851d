/** Providers that add and remove members, and that forward requests to them. */
import type { Provider } from '@nestjs/common';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { Membership } from '../../cluster/join/membership.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { IpWatch } from '../../cluster/move/ip-watch.js';
import { MoveCoordinator } from '../../cluster/move/move-coordinator.js';
import { Peers } from '../../cluster/peers/peers.js';
import { TrustPropagation } from '../../cluster/peers/trust-propagation.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { ConsistencyCheck } from '../../cluster/records/consistency-check.js';
import { MembershipQueue } from '../../cluster/records/membership-queue.js';
import { MemberReset } from '../../cluster/removal/member-reset.js';
import { PendingResponses } from '../../cluster/removal/pending-responses.js';
import { Reaper } from '../../cluster/removal/reaper.js';
import { NetworkEffects } from '../../cluster/removal/removal-effects.js';
import { Removal } from '../../cluster/removal/removal.js';
import { SchemaGate } from '../../cluster/upgrade/schema-gate.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { TargetProxy } from '../../core-api/target-proxy.js';
import { FORWARD_TO_TARGET } from '../../http/access/proxy-target.interceptor.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { forwarderOf } from '../target-forwarding.js';

/** How many membership changes may queue on the leader. Further callers are asked to retry. */
const MAX_QUEUED_CHANGES = 64;

export const MEMBERSHIP_PROVIDERS: Provider[] = [
  PendingResponses,
  { provide: MembershipQueue, useFactory: () => new MembershipQueue(MAX_QUEUED_CHANGES) },
  {
    provide: ConsistencyCheck,
    inject: [MemberIdentity, TrustStore, MemberRuntime, ClusterRecords],
    useFactory: (
      identity: MemberIdentity,
      trust: TrustStore,
      runtime: MemberRuntime,
      records: ClusterRecords,
    ) => new ConsistencyCheck({ identity, trust, runtime, records }),
  },
  {
    provide: Membership,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      Failpoints,
      Peers,
      TrustPropagation,
      Daemon,
      MemberRuntime,
      HookRunner,
      LifecycleHookGate,
      SchemaGate,
      ClusterRecords,
      ConsistencyCheck,
      MembershipQueue,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      peers: Peers,
      propagation: TrustPropagation,
      daemon: Daemon,
      runtime: MemberRuntime,
      hooks: HookRunner,
      hookGate: LifecycleHookGate,
      schema: SchemaGate,
      records: ClusterRecords,
      consistency: ConsistencyCheck,
      queue: MembershipQueue,
    ) =>
      new Membership({
        args,
        state,
        identity,
        trust,
        failpoints,
        peers,
        propagation,
        daemon,
        runtime,
        hooks,
        hookGate,
        schema,
        records,
        consistency,
        queue,
        logger: args.logger,
        additionalKeyPairs: () => loadAdditionalKeyPairs(state.certificatesPath),
      }),
  },
  {
    provide: NetworkEffects,
    inject: [
      DAEMON_ARGS,
      MemberIdentity,
      MemberRuntime,
      Peers,
      TrustPropagation,
      HookRunner,
      Daemon,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      identity: MemberIdentity,
      runtime: MemberRuntime,
      peers: Peers,
      propagation: TrustPropagation,
      hooks: HookRunner,
      daemon: Daemon,
    ) =>
      new NetworkEffects({
        args,
        identity,
        runtime,
        peers,
        propagation,
        hooks,
        isOpen: () => daemon.databaseStatus().open,
      }),
  },
  {
    provide: Removal,
    inject: [
      DAEMON_ARGS,
      MemberIdentity,
      TrustStore,
      Failpoints,
      Peers,
      Daemon,
      MemberRuntime,
      SchemaGate,
      UpgradeNotices,
      ClusterRecords,
      ConsistencyCheck,
      NetworkEffects,
      PendingResponses,
      MembershipQueue,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      peers: Peers,
      daemon: Daemon,
      runtime: MemberRuntime,
      schema: SchemaGate,
      notices: UpgradeNotices,
      records: ClusterRecords,
      consistency: ConsistencyCheck,
      effects: NetworkEffects,
      responses: PendingResponses,
      queue: MembershipQueue,
    ) =>
      new Removal({
        args,
        identity,
        trust,
        failpoints,
        peers,
        daemon,
        runtime,
        schema,
        notices,
        records,
        consistency,
        effects,
        responses,
        queue,
        logger: args.logger,
      }),
  },
  {
    provide: MemberReset,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      Failpoints,
      Daemon,
      MemberRuntime,
      PendingResponses,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      daemon: Daemon,
      runtime: MemberRuntime,
      responses: PendingResponses,
    ) =>
      new MemberReset({
        state,
        identity,
        trust,
        failpoints,
        daemon,
        runtime,
        responses,
        logger: args.logger,
      }),
  },
  {
    provide: Reaper,
    inject: [
      DAEMON_ARGS,
      MemberIdentity,
      Failpoints,
      Peers,
      MemberRuntime,
      ClusterRecords,
      NetworkEffects,
      MembershipQueue,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      identity: MemberIdentity,
      failpoints: Failpoints,
      peers: Peers,
      runtime: MemberRuntime,
      records: ClusterRecords,
      effects: NetworkEffects,
      queue: MembershipQueue,
    ) =>
      new Reaper({
        args,
        identity,
        failpoints,
        peers,
        runtime,
        records,
        effects,
        queue,
        logger: args.logger,
      }),
  },
  {
    provide: MoveCoordinator,
    inject: [
      DAEMON_ARGS,
      MemberIdentity,
      TrustStore,
      Failpoints,
      Peers,
      MemberRuntime,
      ClusterRecords,
      MembershipQueue,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      peers: Peers,
      runtime: MemberRuntime,
      records: ClusterRecords,
      queue: MembershipQueue,
    ) =>
      new MoveCoordinator({
        args,
        identity,
        trust,
        failpoints,
        peers,
        runtime,
        records,
        queue,
        logger: args.logger,
      }),
  },
  {
    provide: IpWatch,
    inject: [DAEMON_ARGS, MemberIdentity, Peers, Daemon],
    useFactory: (args: ParsedDaemonArgs, identity: MemberIdentity, peers: Peers, daemon: Daemon) =>
      new IpWatch({ args, identity, peers, daemon }),
  },
  {
    provide: TargetProxy,
    inject: [MemberIdentity, ClusterRecords, Peers, MemberRuntime],
    useFactory: (
      identity: MemberIdentity,
      records: ClusterRecords,
      peers: Peers,
      runtime: MemberRuntime,
    ) =>
      new TargetProxy({
        identity,
        records,
        peers,
        onForwardedWrite: () => {
          // The proxy looks up its target on the leader, so a member without a quorum does not get here.
          if (runtime.isOpen) runtime.opened.requireCurrentCopy();
        },
      }),
  },
  { provide: FORWARD_TO_TARGET, inject: [TargetProxy], useFactory: forwarderOf },
];
