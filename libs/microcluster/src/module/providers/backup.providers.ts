/** The providers that take and list backups. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { Provider } from '@nestjs/common';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { AccessKeySeal } from '../../operations/backup/access-key-seal.js';
import { BackupCatalog } from '../../operations/backup/backup-catalog.js';
import { BackupSettingsStore } from '../../operations/backup/backup-settings-store.js';
import { Destinations } from '../../operations/backup/destinations.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { sourceOf } from '../../operations/backup/take-backup.js';
import { StorageSurvey } from '../../operations/resources/storage-survey.js';
import { ClusterEvents } from '../../operations/events/cluster-events.js';
import { sameAddress } from '../../protocol/address.js';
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
  provide(AccessKeySeal, { state: StateDirectory, peers: Peers }),
  provide(BackupSettingsStore, { args: DAEMON_ARGS, coreTables: CoreTables, seal: AccessKeySeal }),
  provide(BackupCatalog, {
    args: DAEMON_ARGS,
    state: StateDirectory,
    identity: MemberIdentity,
    peers: Peers,
    coreTables: CoreTables,
    settings: BackupSettingsStore,
  }),
  provide(
    Destinations,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      runtime: MemberRuntime,
      coreTables: CoreTables,
    },
    ({ args, state, identity, runtime, coreTables }) => {
      const limited = (signal: AbortSignal) => anySignal(signal, timeLimit(args.timeouts.request));
      return new Destinations({
        own: args.backups,
        state,
        source: () => sourceOf({ args, state, identity, runtime }),
        clusterId: async (signal) =>
          (await coreTables.read(({ backupId }) => backupId.read(), { signal })) ??
          coreTables.write(({ backupId }) => backupId.readOrCreate(), { idempotent: true }),
        isLeader: async (signal) =>
          (await runtime.opened.leader(limited(signal))) === identity.address,
        isVoter: async (signal) =>
          (await runtime.opened.members(limited(signal))).some(
            ({ address, role }) => role === 'voter' && sameAddress(address, identity.address),
          ),
      });
    },
  ),
  provide(
    ScheduledBackups,
    {
      args: DAEMON_ARGS,
      daemon: Daemon,
      upgrades: UpgradeCoordinator,
      destinations: Destinations,
      settings: BackupSettingsStore,
      rebuild: Rebuild,
      coreTables: CoreTables,
      events: ClusterEvents,
      clock: ClusterClock,
    },
    ({ args, daemon, upgrades, destinations, settings, rebuild, coreTables, events, clock }) => {
      const backups = new ScheduledBackups({
        destinations,
        settings,
        rebuild,
        isOpen: () => daemon.databaseStatus().open && !rebuild.isPending,
        clock,
        publish: (event) => events.publish(event),
        logger: args.logger,
      });
      upgrades.onBeforeMigration(async (schema, signal) => {
        if (!args.backups.automatic) return;
        // A member that is starting does not know yet whether the cluster awaits a restore.
        const isEmpty = await coreTables
          .readEarly((it) => it.rebuild.isPending())
          .catch(() => false);
        if (!isEmpty) await backups.beforeMigration(schema, signal);
      });
      daemon.onTransition(({ name }) => {
        if (name !== 'resetting' && name !== 'not-initialised') return;
        backups.reset();
        settings.forget();
      });
      return backups;
    },
  ),
];
