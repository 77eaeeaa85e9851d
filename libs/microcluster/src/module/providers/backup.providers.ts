/** The provider that takes scheduled backups. */
import type { Provider } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { sourceOf, takeBackup } from '../../operations/backup/take-backup.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';

export const BACKUP_PROVIDERS: Provider[] = [
  {
    provide: ScheduledBackups,
    inject: [DAEMON_ARGS, StateDirectory, MemberIdentity, Daemon, MemberRuntime],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      daemon: Daemon,
      runtime: MemberRuntime,
    ) =>
      new ScheduledBackups({
        state,
        settings: args.backups,
        isOpen: () => daemon.databaseStatus().open,
        take: (signal) => takeBackup(sourceOf({ args, state, identity, runtime }), signal),
        logger: args.logger,
      }),
  },
];
