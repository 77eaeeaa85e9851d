/** The provider that takes scheduled backups. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { Provider } from '@nestjs/common';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { sourceOf, takeBackup } from '../../operations/backup/take-backup.js';
import { StorageSurvey } from '../../operations/resources/storage-survey.js';
import { ClusterEvents } from '../../operations/events/cluster-events.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';

export const BACKUP_PROVIDERS: Provider[] = [
  provide(StorageSurvey, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    trust: TrustStore,
    runtime: MemberRuntime,
    peers: Peers,
  }),
  provide(
    ScheduledBackups,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      daemon: Daemon,
      runtime: MemberRuntime,
      coreTables: CoreTables,
      events: ClusterEvents,
      clock: ClusterClock,
    },
    ({ args, state, identity, daemon, runtime, coreTables, events, clock }) =>
      new ScheduledBackups({
        state,
        settings: args.backups,
        isOpen: () => daemon.databaseStatus().open,
        take: (signal) => takeBackup(sourceOf({ args, state, identity, runtime }), signal),
        clusterId: async (signal) =>
          (await coreTables.read(({ backupId }) => backupId.read(), { signal })) ??
          coreTables.write(({ backupId }) => backupId.readOrCreate(), { idempotent: true }),
        isLeader: async (signal) => {
          const deadline = anySignal(signal, timeLimit(args.timeouts.request));
          return (await runtime.opened.leader(deadline)) === identity.address;
        },
        now: () => clock.now(),
        publish: (event) => events.publish(event),
        logger: args.logger,
      }),
  ),
];
