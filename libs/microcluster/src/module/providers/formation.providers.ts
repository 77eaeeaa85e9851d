/** Providers that form a cluster without an operator. */
import type { Provider } from '@nestjs/common';
import { FORMATION, FormationStatus } from '../../cluster/formation/formation-status.js';
import { Formation } from '../../cluster/formation/formation.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { Membership } from '../../cluster/join/membership.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { Reaper } from '../../cluster/removal/reaper.js';
import { SchemaGate } from '../../cluster/upgrade/schema-gate.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';

export const FORMATION_PROVIDERS: Provider[] = [
  {
    provide: FormationStatus,
    inject: [DAEMON_ARGS],
    useFactory: (args: ParsedDaemonArgs) => new FormationStatus(args.logger),
  },
  {
    provide: FORMATION,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      DaemonState,
      Daemon,
      MemberRuntime,
      SchemaGate,
      ClusterRecords,
      Membership,
      Reaper,
      LifecycleHookGate,
      FormationStatus,
    ],
    useFactory: async (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      life: DaemonState,
      daemon: Daemon,
      runtime: MemberRuntime,
      schema: SchemaGate,
      records: ClusterRecords,
      membership: Membership,
      reaper: Reaper,
      hookGate: LifecycleHookGate,
      status: FormationStatus,
    ): Promise<Formation | null> => {
      if (args.formation === undefined) return null;
      return Formation.open({
        args,
        settings: args.formation,
        state,
        identity,
        trust,
        life,
        daemon,
        runtime,
        schema,
        records,
        membership,
        reaper,
        hookGate,
        status,
      });
    },
  },
];
