/** Providers of the member's report, the overview and the doctor's routes. */
import type { Provider } from '@nestjs/common';
import { FormationStatus } from '../../cluster/formation/formation-status.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { SelfRepair } from '../../cluster/repair/self-repair.js';
import { SchemaAutoUpdate } from '../../cluster/upgrade/schema-auto-update.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ServerListeners } from '../../http/servers/server-listeners.js';
import { RestoreWatcher } from '../../operations/backup/restore-watcher.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { EntityCheck } from '../../operations/doctor/entity-check.js';
import { ReportBuilder } from '../../operations/doctor/report-builder.js';
import { ExtensionChecks } from '../../extension-api/extension-checks.js';
import { AddressMonitor } from '../../operations/health/address-monitor.js';
import { ReadinessProbe } from '../../operations/health/readiness-probe.js';
import { WriteMonitor } from '../../operations/overload/write-monitor.js';
import { BackgroundDiagnosis } from '../../operations/status/background-diagnosis.js';
import { ClusterStatus } from '../../operations/status/cluster-status.js';
import { CollectorElection } from '../../operations/status/collector-election.js';
import { LinkProbe } from '../../operations/status/link-probe.js';
import { MemberSurvey } from '../../operations/status/member-survey.js';
import { ReleaseCheck } from '../../operations/status/release-check.js';
import { ProblemHistory } from '../../operations/status/problem-history.js';
import { VirtualAddress } from '../../operations/virtual-address/virtual-address.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { RepairHistory } from '../../state/repair-history.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';

export const STATUS_PROVIDERS: Provider[] = [
  provide(ReportBuilder, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    daemon: Daemon,
    runtime: MemberRuntime,
    upgrades: UpgradeCoordinator,
    coreTables: CoreTables,
    repair: SelfRepair,
    repairs: RepairHistory,
    readiness: ReadinessProbe,
    checks: ExtensionChecks,
    addresses: AddressMonitor,
    formation: FormationStatus,
    backups: ScheduledBackups,
    restores: RestoreWatcher,
    schemaUpdates: SchemaAutoUpdate,
    writes: WriteMonitor,
    management: ManagementServer,
    declared: DeclaredServers,
    servers: ServerListeners,
    listeners: ListenerSet,
    entities: EntityCheck,
    virtualAddress: VirtualAddress,
  }),
  EntityCheck,
  LinkProbe,
  MemberSurvey,
  CollectorElection,
  ProblemHistory,
  ClusterStatus,
  ReleaseCheck,
  BackgroundDiagnosis,
];
