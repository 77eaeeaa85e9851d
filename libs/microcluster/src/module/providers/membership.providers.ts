/** Providers that add and remove members, and that forward requests to them. */
import type { Provider } from '@nestjs/common';
import { ApplicationPeers } from '../../cluster/hooks/application-peers.js';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { Membership } from '../../cluster/join/membership.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { IpWatch } from '../../cluster/address-change/ip-watch.js';
import { MoveCoordinator } from '../../cluster/address-change/move-coordinator.js';
import { Peers } from '../../cluster/peers/peers.js';
import { TrustPropagation } from '../../cluster/peers/trust-propagation.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ConsistencyCheck } from '../../cluster/records/consistency-check.js';
import { MembershipQueue } from '../../cluster/records/membership-queue.js';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { RecoveryEvidence } from '../../cluster/start/recovery-evidence.js';
import { RecoveryWatch } from '../../cluster/start/recovery-watch.js';
import { RemovalWatch } from '../../cluster/start/removal-watch.js';
import { MemberReset } from '../../cluster/removal/member-reset.js';
import { OnlyMemberReset } from '../../cluster/removal/only-member-reset.js';
import { PendingResponses } from '../../cluster/removal/pending-responses.js';
import { Reaper } from '../../cluster/removal/reaper.js';
import { RemovalCalls } from '../../cluster/removal/removal-calls.js';
import { Removal } from '../../cluster/removal/removal.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import { TargetProxy } from '../../core-api/target-proxy.js';
import { FORWARD_TO_TARGET } from '../../http/access/proxy-target.interceptor.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { forwarderOf } from '../target-forwarding.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';

/** How many membership changes may queue on the leader. Further callers are asked to retry. */
const MAX_QUEUED_CHANGES = 64;

export const MEMBERSHIP_PROVIDERS: Provider[] = [
  PendingResponses,
  provide(MembershipQueue, {}, () => new MembershipQueue(MAX_QUEUED_CHANGES)),
  provide(ConsistencyCheck, {
    identity: MemberIdentity,
    trust: TrustStore,
    runtime: MemberRuntime,
    coreTables: CoreTables,
  }),
  provide(
    Membership,
    {
      args: DAEMON_ARGS,
      logger: LOGGER,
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
      rebuild: Rebuild,
      upgrades: UpgradeCoordinator,
      coreTables: CoreTables,
      consistency: ConsistencyCheck,
      queue: MembershipQueue,
    },
    (deps) =>
      new Membership({
        ...deps,
        additionalKeyPairs: () => loadAdditionalKeyPairs(deps.state.certificatesPath),
      }),
  ),
  provide(
    RemovalCalls,
    {
      applications: ApplicationPeers,
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      runtime: MemberRuntime,
      peers: Peers,
      propagation: TrustPropagation,
      hooks: HookRunner,
      logger: LOGGER,
      daemon: Daemon,
    },
    ({ daemon, ...deps }) =>
      new RemovalCalls({ ...deps, isOpen: () => daemon.databaseStatus().open }),
  ),
  provide(Removal, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    logger: LOGGER,
    identity: MemberIdentity,
    trust: TrustStore,
    failpoints: Failpoints,
    peers: Peers,
    daemon: Daemon,
    runtime: MemberRuntime,
    upgrades: UpgradeCoordinator,
    notices: UpgradeNotices,
    coreTables: CoreTables,
    consistency: ConsistencyCheck,
    calls: RemovalCalls,
    responses: PendingResponses,
    queue: MembershipQueue,
  }),
  provide(MemberReset, {
    logger: LOGGER,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    failpoints: Failpoints,
    daemon: Daemon,
    runtime: MemberRuntime,
    responses: PendingResponses,
  }),
  provide(OnlyMemberReset, {
    args: DAEMON_ARGS,
    logger: LOGGER,
    identity: MemberIdentity,
    daemon: Daemon,
    runtime: MemberRuntime,
    coreTables: CoreTables,
    hooks: HookRunner,
    queue: MembershipQueue,
    reset: MemberReset,
  }),
  provide(RemovalWatch, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    peers: Peers,
    daemon: Daemon,
    runtime: MemberRuntime,
    reset: MemberReset,
  }),
  provide(RecoveryWatch, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    peers: Peers,
    daemon: Daemon,
    runtime: MemberRuntime,
    lifecycle: DaemonState,
    coreTables: CoreTables,
    evidence: RecoveryEvidence,
  }),
  provide(Reaper, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    logger: LOGGER,
    identity: MemberIdentity,
    failpoints: Failpoints,
    peers: Peers,
    runtime: MemberRuntime,
    coreTables: CoreTables,
    calls: RemovalCalls,
    queue: MembershipQueue,
  }),
  provide(MoveCoordinator, {
    args: DAEMON_ARGS,
    logger: LOGGER,
    identity: MemberIdentity,
    trust: TrustStore,
    failpoints: Failpoints,
    peers: Peers,
    runtime: MemberRuntime,
    coreTables: CoreTables,
    queue: MembershipQueue,
  }),
  provide(IpWatch, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    peers: Peers,
    daemon: Daemon,
    runtime: MemberRuntime,
    management: ManagementServer,
    virtualAddress: EffectiveVirtualAddress,
  }),
  provide(
    TargetProxy,
    { identity: MemberIdentity, coreTables: CoreTables, peers: Peers, runtime: MemberRuntime },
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
