/** The providers that bring the members' applications up to date after a restore. */
import type { Provider } from '@nestjs/common';
import { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import { ClusterState } from '../../cluster/hooks/cluster-state.js';
import { HookRunner } from '../../cluster/hooks/hook-runner.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { PendingResponses } from '../../cluster/removal/pending-responses.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { RestoreAnnouncer } from '../../operations/backup/restore-announcer.js';
import { RestoreWatcher } from '../../operations/backup/restore-watcher.js';
import { ClusterEvents } from '../../operations/events/cluster-events.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { provide } from './provide.js';

export const RESTORE_PROVIDERS: Provider[] = [
  provide(RestoreWatcher, {
    args: DAEMON_ARGS,
    identity: MemberIdentity,
    daemon: Daemon,
    runtime: MemberRuntime,
    coreTables: CoreTables,
    peers: Peers,
    bus: ClusterBus,
    hooks: HookRunner,
    rebuild: Rebuild,
    application: ApplicationDataSource,
    responses: PendingResponses,
  }),
  provide(RestoreAnnouncer, {
    args: DAEMON_ARGS,
    cluster: ClusterState,
    coreTables: CoreTables,
    peers: Peers,
    events: ClusterEvents,
    responses: PendingResponses,
    watcher: RestoreWatcher,
  }),
];
