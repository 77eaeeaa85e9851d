/** Providers that form a cluster without an operator. */
import type { Provider } from '@nestjs/common';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { FORMATION, FormationStatus } from '../../cluster/formation/formation-status.js';
import { Formation } from '../../cluster/formation/formation.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { Membership } from '../../cluster/join/membership.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { Reaper } from '../../cluster/removal/reaper.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';

export const FORMATION_PROVIDERS: Provider[] = [
  provide(FormationStatus, { args: DAEMON_ARGS }, ({ args }) => new FormationStatus(args.logger)),
  provide(
    FORMATION,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      lifecycle: DaemonState,
      daemon: Daemon,
      runtime: MemberRuntime,
      upgrades: UpgradeCoordinator,
      coreTables: CoreTables,
      membership: Membership,
      reaper: Reaper,
      clock: ClusterClock,
      hookGate: LifecycleHookGate,
      status: FormationStatus,
    },
    async (deps) => {
      const settings = deps.args.formation;
      return settings === undefined ? null : Formation.open({ ...deps, settings });
    },
  ),
];
