/** Providers that find and repair damage to this member's copy of the database. */
import type { Provider } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { OnlineRepair } from '../../cluster/repair/online-repair.js';
import { SelfRepair } from '../../cluster/repair/self-repair.js';
import { RepairEvents } from '../../operations/events/repair-events.js';
import { CopyChecker } from '../../operations/verification/copy-checker.js';
import { Verification } from '../../operations/verification/verification.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { RepairHistory } from '../../state/repair-history.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';

const MOVE_DEPS = {
  args: DAEMON_ARGS,
  state: StateDirectory,
  identity: MemberIdentity,
  trust: TrustStore,
  runtime: MemberRuntime,
  peers: Peers,
  lifecycle: DaemonState,
  repairs: RepairHistory,
  failpoints: Failpoints,
  management: ManagementServer,
  virtualAddress: EffectiveVirtualAddress,
  logger: LOGGER,
} as const;

export const REPAIR_PROVIDERS: Provider[] = [
  provide(RepairHistory, { state: StateDirectory, logger: LOGGER }),
  provide(SelfRepair, MOVE_DEPS),
  provide(OnlineRepair, { ...MOVE_DEPS, daemon: Daemon, repair: SelfRepair }),
  RepairEvents,
  provide(CopyChecker, {
    state: StateDirectory,
    runtime: MemberRuntime,
    repairs: RepairHistory,
    repair: OnlineRepair,
    logger: LOGGER,
  }),
  provide(Verification, {
    identity: MemberIdentity,
    trust: TrustStore,
    daemon: Daemon,
    runtime: MemberRuntime,
    peers: Peers,
    logger: LOGGER,
  }),
];
