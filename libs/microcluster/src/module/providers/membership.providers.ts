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
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { forwarderOf } from '../target-forwarding.js';
import { provide } from './provide.js';

/** How many membership changes may queue on the leader. Further callers are asked to retry. */
const MAX_QUEUED_CHANGES = 64;

export const MEMBERSHIP_PROVIDERS: Provider[] = [
  PendingResponses,
  provide(MembershipQueue, {}, () => new MembershipQueue(MAX_QUEUED_CHANGES)),
  provide(ConsistencyCheck, {
    identity: MemberIdentity,
    trust: TrustStore,
    runtime: MemberRuntime,
    records: ClusterRecords,
  }),
  provide(
    Membership,
    {
      args: DAEMON_ARGS,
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
    },
    (deps) =>
      new Membership({
        ...deps,
        logger: deps.args.logger,
        additionalKeyPairs: () => loadAdditionalKeyPairs(deps.state.certificatesPath),
      }),
  ),
  provide(
    NetworkEffects,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      runtime: MemberRuntime,
      peers: Peers,
      propagation: TrustPropagation,
      hooks: HookRunner,
      daemon: Daemon,
    },
    ({ daemon, ...deps }) =>
      new NetworkEffects({ ...deps, isOpen: () => daemon.databaseStatus().open }),
  ),
  provide(
    Removal,
    {
      args: DAEMON_ARGS,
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
    },
    (deps) => new Removal({ ...deps, logger: deps.args.logger }),
  ),
  provide(
    MemberReset,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      daemon: Daemon,
      runtime: MemberRuntime,
      responses: PendingResponses,
    },
    ({ args, ...deps }) => new MemberReset({ ...deps, logger: args.logger }),
  ),
  provide(
    Reaper,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      failpoints: Failpoints,
      peers: Peers,
      runtime: MemberRuntime,
      records: ClusterRecords,
      effects: NetworkEffects,
      queue: MembershipQueue,
    },
    (deps) => new Reaper({ ...deps, logger: deps.args.logger }),
  ),
  provide(
    MoveCoordinator,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      peers: Peers,
      runtime: MemberRuntime,
      records: ClusterRecords,
      queue: MembershipQueue,
    },
    (deps) => new MoveCoordinator({ ...deps, logger: deps.args.logger }),
  ),
  provide(IpWatch, { args: DAEMON_ARGS, identity: MemberIdentity, peers: Peers, daemon: Daemon }),
  provide(
    TargetProxy,
    { identity: MemberIdentity, records: ClusterRecords, peers: Peers, runtime: MemberRuntime },
    ({ runtime, ...deps }) =>
      new TargetProxy({
        ...deps,
        onForwardedWrite: () => {
          // The proxy looks up its target on the leader, so a member without a quorum does not get here.
          if (runtime.isOpen) runtime.opened.requireCurrentCopy();
        },
      }),
  ),
  provide(FORWARD_TO_TARGET, { proxy: TargetProxy }, ({ proxy }) => forwarderOf(proxy)),
];
