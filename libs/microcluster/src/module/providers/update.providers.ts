/** The providers that update the cluster from a signed file. */
import type { Provider } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ExtensionChecks } from '../../extension-api/extension-checks.js';
import { AuditLog } from '../../http/authorization/audit-log.js';
import { BackupCatalog } from '../../operations/backup/backup-catalog.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { Health } from '../../operations/health/health.js';
import { LocalInstaller } from '../../operations/update/local-installer.js';
import { RolloutLeader } from '../../operations/update/rollout-leader.js';
import { UpdateFollower } from '../../operations/update/update-follower.js';
import { UpdateSurvey } from '../../operations/update/update-survey.js';
import { Updates } from '../../operations/update/updates.js';
import { UPDATE_CONFIG_VARIABLE } from '../../protocol/installer.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';

export const UPDATE_PROVIDERS: Provider[] = [
  provide(LocalInstaller, { args: DAEMON_ARGS, state: StateDirectory }, (deps) =>
    LocalInstaller.load(deps, process.env[UPDATE_CONFIG_VARIABLE]),
  ),
  provide(UpdateFollower, {
    identity: MemberIdentity,
    lifecycle: DaemonState,
    coreTables: CoreTables,
    peers: Peers,
    installer: LocalInstaller,
    logger: LOGGER,
  }),
  provide(UpdateSurvey, {
    args: DAEMON_ARGS,
    identity: MemberIdentity,
    daemon: DaemonState,
    runtime: MemberRuntime,
    peers: Peers,
    health: Health,
    checks: ExtensionChecks,
    installer: LocalInstaller,
    follower: UpdateFollower,
  }),
  provide(RolloutLeader, {
    identity: MemberIdentity,
    runtime: MemberRuntime,
    coreTables: CoreTables,
    follower: UpdateFollower,
    survey: UpdateSurvey,
    backups: ScheduledBackups,
    catalog: BackupCatalog,
    audit: AuditLog,
    logger: LOGGER,
  }),
  provide(Updates, {
    args: DAEMON_ARGS,
    identity: MemberIdentity,
    coreTables: CoreTables,
    installer: LocalInstaller,
    follower: UpdateFollower,
    survey: UpdateSurvey,
  }),
];
