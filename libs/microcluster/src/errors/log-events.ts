/**
 * The catalog of the events that a daemon logs as warnings or errors. Import only its types, so that the daemon does not
 * load the texts.
 */

/** What each event means and what to do, as Markdown for `docs/reference/errors.md`. */
export const WARNING_EVENTS = {
  'address-changed': 'This member has moved to its configured address.',
  'address-lost':
    "The machine has lost the member's IP. Restore it, or [change the address](../operate/addresses.md).",
  'address-not-announced':
    'This member stopped telling offline members its new address. Fix the cause, and restart the daemon.',
  'application-not-started':
    'A Nest lifecycle hook or a `databaseOpen` hook failed. The next start calls it again.',
  'audit-entry-dropped':
    "1,000 audit entries with one outcome await the database, so the oldest remains only in this member's log. Restore the quorum.",
  'audit-failed': 'A change could not be written to the audit log.',
  'audit-file-failed':
    '`audit.json` could not be written. A restart loses the entries that are not in the database.',
  'audit-file-unreadable':
    "`audit.json` was corrupt and was deleted. Its entries remain in this member's log. Check the disk.",
  'audit-read-failed':
    "The database could not be read, so the response has only this member's recent audit entries.",
  'audit-store-failed':
    'Audit entries could not be written to the database. The member retries every 5 s.',
  'authentication-failed':
    "A management client sent an invalid credential. Logged for an address's first failure in a minute, and at the limit. If the address is unknown, restrict access to the port.",
  'authenticator-failed':
    'The `@ManagementAuthenticator()` threw, timed out or returned an invalid user. Until it is fixed, log in with `microctl console`.',
  'automatic-backup-not-deleted':
    'The database needs the space of an automatic backup, which could not be deleted. Check the permissions of `automatic-backups` in the state directory.',
  'authority-unreadable':
    'An unreadable CA chain was skipped during a join. If clients need it, [set it again](../operate/rotate-certificates.md).',
  'background-hook-failed':
    'A `postRemove` hook failed or was aborted after its removal had completed. It is not retried.',
  'background-queries-dropped':
    '1,000 ticks of one timer await the database, so further ticks are dropped. Initialize or upgrade the member, or start the timer in a `databaseOpen` hook.',
  'bootstrap-failed':
    '`microctl init --bootstrap` failed and was rolled back. Fix the cause, and retry.',
  'certificate-catch-up-failed':
    'Members that missed a certificate rotation could not be updated. The next round retries.',
  'certificate-dates-unknown': 'A certificate file could not be read for the expiry check.',
  'certificate-expired':
    'A certificate [has expired](../troubleshooting.md#expired-certificates) and is no longer trusted.',
  'certificate-expires-soon': 'Run `microctl certificates renew`, or set a new certificate.',
  'certificate-files-unused':
    "A server's files in `certificates/` are misnamed. Name them `<server>.crt` and `<server>.key`.",
  'certificate-not-caught-up':
    'A member still lacks the new certificate. If it runs Go Microcluster, copy `cluster.crt` and `cluster.key` to it and restart it. Otherwise check which machine has its address.',
  'certificate-not-delivered':
    'A new certificate did not reach a member. Start that member to deliver it.',
  'certificate-not-noted':
    'An announced cluster certificate could not be saved. Free some space, and the member receives it.',
  'certificate-not-withdrawn':
    'A rotation of the cluster certificate was announced but never completed. Retry it if it was intended.',
  'certificate-not-yet-valid':
    "This machine's clock is behind, or the certificate starts in the future. Set the clock.",
  'certificate-replaced-only-here':
    'A certificate was rotated while the database was closed. Rotate it again when the member is `ONLINE`.',
  'clock-transfer-failed':
    'This leader has a wrong clock, and could not transfer leadership. It retries. Set the clock.',
  'clock-wrong':
    "This machine's clock differs from those of the voters, so the member uses their time. Set the clock.",
  'cluster-event-listener-failed':
    'An event listener of the application threw. The other listeners received the event.',
  'cluster-message-listener-failed':
    'A listener for a bus message threw. The message is not delivered again.',
  'cluster-messages-dropped':
    'Bus messages for a member were dropped (logged once a minute). For `unreachable`, check that member. For `queue-full`, send less. For `not-ready`, emit after startup.',
  'compaction-not-announced':
    'The database was compacted, but the spares were not told, so they keep their old copies. Compact it again.',
  'connections-cut':
    'Clients were still connected when a listener closed. If they need more time, raise `drainConnectionsTimeout`.',
  'credentials-not-saved':
    '`management-credentials.json` could not be written. Until the next change succeeds, a restart loses the revocations that are not in the database.',
  'database-close-hook-failed':
    'A `databaseClose` hook failed or timed out. The database closed anyway.',
  'database-damaged':
    "This member's copy of the database is damaged. It [repairs itself](../operate/disk-faults.md) if it can. Run `microctl doctor`.",
  'database-process-restarting':
    'The database process crashed, hung or stopped applying entries. If this repeats, check for low memory, a slow disk or an endless statement. Include any `backtrace` in a bug report.',
  'database-repaired':
    'This member has replaced a damaged file, or its whole copy of the database. Check its disk.',
  'database-suspended-on-full-disk':
    'The disk is full, so this member serves only reads. Free some space.',
  'diagnosis-failed':
    'A background diagnosis failed, so the start times of problems may be late. Run `microctl doctor`.',
  'disk-failed':
    'This member [cannot store entries](../operate/disk-faults.md#a-disk-fails-or-hangs). It returns when its disk does.',
  'disk-limit-reached':
    "The database has reached the limit of the voters' disks, so inserts are rejected. Delete rows, or enlarge the disks.",
  'disk-space-exhausted':
    'The disk is almost full or out of inodes, so the member stops replicating. Free some space.',
  'disk-space-low':
    'Free space or inodes are below the minimum, so the member is not ready, and rejects writes except deletes. Free some space.',
  'entity-mismatch':
    'An entity does not match its table. [Add the missing migration](../develop/add-a-migration.md).',
  'exposed-key-not-remembered':
    'A key is compromised, and the doctor will not report it. [Rotate the key](../operate/rotate-certificates.md) now.',
  'formation-problem':
    'A member found a second cluster, a founder with another secret, or an unusable secret file.',
  'formation-round-failed': 'A round of formation failed. The daemon retries within a minute.',
  'free-space-unknown':
    'The file system did not report its free space. Check the disk and its mount.',
  'handover-failed':
    'The leader shut down without transferring leadership, so the others elect one. If this repeats, check that a quorum is running.',
  'heartbeat-failed':
    'The leader could not reach a member. Start the member, or check the network.',
  'heartbeat-round-failed':
    'A heartbeat round was aborted. If this repeats, run `microctl doctor`.',
  'hook-abandoned':
    'A `heartbeat` hook took longer than two intervals. Move its work to the background.',
  'hook-still-running':
    'A join or removal continued without waiting for a `newMember` or `postRemove` hook. `microctl status` names its member.',
  'inherited-socket-unusable': 'systemd passed a socket that the daemon cannot listen on.',
  'inherited-socket-unused':
    'systemd passed a socket that matches no listener. Compare the addresses.',
  'interrupted-initialisation-undone':
    'An interrupted bootstrap or join was rolled back. Run `microctl init` again.',
  'ip-changed':
    'The machine has a new IP, and the configured address has no host. The daemon exits, and moves to the new IP at its next start.',
  'join-address-unreachable':
    'An address in the join token is unreachable. The join can succeed through another.',
  'join-failed': 'A join failed and was rolled back. Fix the cause, and retry with the same token.',
  'join-refused': 'A member rejected the join.',
  'key-files-not-settled':
    'Copies of the key pairs from before `microctl init` remain. When the member is healthy, delete `.found-keys` in the state directory.',
  'key-files-replaced':
    "The cluster's certificates replaced your files. The line names the directory that keeps them.",
  'leader-not-pinned':
    'The new leader was not told that an operator chose it. If leadership returns to the holder of the virtual address, transfer it again.',
  'leadership-kept-on-full-disk':
    "The leader's disk is full, and the leadership transfer failed. Free some space, and start more members.",
  'leftover-not-deleted':
    'A killed command that ran as root left a copy of the data. Delete that directory as root.',
  'listener-certificate-kept':
    "A listener's new certificate is unusable, so the old one stays in use. Provide a matching key pair.",
  'listener-not-restored':
    'A listener stayed closed after a failed address change. Free the address, and set it again.',
  'management-certificate-not-loaded':
    "The management server's certificate could not be read or renewed. The daemon keeps the previous one, and retries every minute.",
  'management-file-failed': 'A `@ManagementFiles()` method threw.',
  'member-declared-lost':
    'A recovery has continued the cluster without this member, which [has stopped serving](../operate/recover.md#a-lost-machine-comes-back).',
  'member-reaped': 'The leader removed a member that never completed its join. Join it again.',
  'member-reset': 'This member was removed or reset, and has deleted its state or moved it aside.',
  'member-reset-failed':
    'This member was removed, but could not move its state aside. Fix the cause, and restart the daemon.',
  'member-shows-unknown-certificate':
    "The server at a member's address lacks the cluster's certificate. Check which process listens there.",
  'memory-short':
    'The database needs more memory, so inserts are rejected. Delete rows, or add memory.',
  'metrics-failed': 'A request for metrics failed.',
  'module-missing': 'A decorator such as `@ConsolePage()` has no effect. Import its module.',
  'move-delayed':
    'This member cannot [move to its new address](../operate/addresses.md) yet, and keeps retrying.',
  'new-member-hook-failed':
    "Another member's `newMember` hook failed, or that member was unreachable. The join succeeded, and the hook is not retried.",
  'own-key-not-shared':
    "A server uses this member's private key, which joining members do not get. Run `microctl certificates set` with another key.",
  'ported-from-missing':
    'An entity has a PostgreSQL or MySQL column type. Set `typeorm.portedFrom`, and generate a migration.',
  'private-key-exposed':
    'Other accounts can read a private key. Change its mode, and [rotate the key](../operate/rotate-certificates.md).',
  'query-cache-not-cleared':
    "The provider of TypeORM's query cache failed to clear it after a reset. Restart the daemon.",
  'reaping-failed': 'The leader could not check for incomplete joins, and will retry.',
  'recovery-archive-kept':
    'This member created the recovery archive, so it does not load it. Delete the archive when all members are healthy.',
  'recovery-completed': 'An interrupted recovery was completed.',
  'recovery-loaded': 'A recovery archive replaced the database.',
  'recovery-rolled-back':
    'The recovery that had stopped this member was rolled back, so the daemon exits. Start it again.',
  'rejection-during-shutdown':
    'A promise rejection was unhandled during shutdown. Stop your timers in a shutdown hook.',
  'release-behind': 'The cluster runs a newer release. Upgrade this member.',
  'release-not-recorded':
    '`microctl status` will not name this release as the target of a rollback. Check the disk.',
  'removed-while-away':
    'This member was removed while stopped, or was restored from an old image. Join it with a new token, after `cluster remove` if it is still listed.',
  'repair-delayed':
    'This member cannot replace its damaged database yet, and keeps retrying. Follow the advice in `reason`.',
  'repair-failed':
    'A repair of the database could not be completed or recorded. Check the disk and its free space. If the daemon exits, its next start continues the repair.',
  'requests-rejected':
    'A public server has rejected `count` requests with 503, because [writers are waiting](../operate/handle-overload.md) (logged every 10 s). Run `microctl doctor`.',
  'reset-hook-failed':
    'A `preRemove` hook failed or timed out during a forced reset. The reset continued, so check what the hook has left.',
  'restore-hook-failed':
    'A `restore` hook failed, and is retried. The member also restarts, if a service manager runs it and it has not started since the restore.',
  'rollback-failed':
    'A failed bootstrap or join was not fully rolled back. Restart the daemon to finish.',
  'rollback-hook-failed':
    'A `preRemove` hook failed or timed out while a bootstrap or join was rolled back. The rollback continued, so check what the hook has left.',
  'rollback-without-database':
    'The daemon could not reopen the database of an interrupted bootstrap or join, so `preRemove` could not delete its rows.',
  'scheduled-backup-failed':
    'A [scheduled backup](../operate/back-up-and-restore.md) was not stored, or an expired one was not deleted.',
  'schema-behind':
    'Another member has a newer schema. [Upgrade](../operate/upgrade.md) this member.',
  'schema-contract-failed':
    'A `contract()` migration failed. All members keep serving, and the leader retries. Fix the data or the migration.',
  'schema-deletes-data':
    'The [dry run](../operate/upgrade.md) found that the new migrations delete the listed data. If that is not intended, roll this member back while the upgrade waits. An online upgrade deletes the data at once, so restore a backup.',
  'schema-expand-invalid':
    'An `expand()` migration would break the previous release, so an upgrade will reject it. [Split it](../develop/add-a-migration.md), or remove the mark.',
  'schema-trial-skipped': 'The [dry run](../operate/upgrade.md) of the new migrations was skipped.',
  'schema-update-deferred':
    'This member does not run `SCHEMA_UPDATE` yet. Start any offline member, or upgrade manually.',
  'schema-update-failed': 'The program in `SCHEMA_UPDATE` failed. Run it manually.',
  'schema-update-impossible':
    'A new migration fails on the existing data, so the other members keep the old release. Fix the data, or [roll back](../operate/upgrade.md).',
  'schema-versions-refilled':
    'The `schemas` table was empty and was refilled. If other tables were emptied too, [restore a backup](../operate/back-up-and-restore.md).',
  'service-manager-unreachable': 'The daemon cannot write to `NOTIFY_SOCKET`.',
  'setting-ignored':
    'An [environment variable](environment.md) is unknown or unread, or a group of settings is incomplete.',
  'shutdown-hook-abandoned':
    'A shutdown hook did not finish while background work awaited a closed database. The queue delivers the job again.',
  'spare-refresh-failed':
    'This spare could not check or replace its copy of the database after a compaction. The next round retries.',
  'start-database-full':
    'A startup hook failed because [the database is full](../operate/capacity.md#a-full-database). Delete rows with `microctl sql`.',
  'start-delayed':
    'This member found no quorum within `timeouts.ready`, and keeps waiting. Run `microctl doctor` here and on another member.',
  'start-hooks-slow':
    'Nest lifecycle hooks have used the database for a long time. No requests are served until they finish.',
  'status-not-saved':
    'The start times of problems could not be saved, so a restart resets them. Check the disk.',
  'trust-file-invalid':
    'A damaged file in `truststore/` was skipped. The next heartbeat rewrites it.',
  'trust-files-missing':
    '`truststore/` was emptied. The next heartbeat rewrites the files. Find out what deleted them.',
  'trust-listener-failed':
    'A trust store change was not applied. Restart the daemon if it rejects a new member.',
  'trust-not-refreshed': 'The trust store could not be refreshed. The next heartbeat retries.',
  'trust-plan-unreadable':
    'The journal of an interrupted change to `truststore/` is unreadable. Run `microctl doctor --fix`.',
  'trust-reload-failed': '`truststore/` could not be reloaded. Check the files and their owner.',
  'trust-update-failed':
    'The database process missed a trust store change. Restart the daemon if a member cannot replicate with it.',
  'trust-watch-degraded': 'Manual changes to `truststore/` are detected with a delay.',
  'truststore-add-failed':
    'Another member was not told to trust a new member. The next heartbeat updates it.',
  'truststore-remove-failed':
    'Another member trusts a removed member until a heartbeat reaches it. Start it, or check the network.',
  'tunnel-refused':
    'A database connection between two members was rejected. The other member reconnects.',
  'update-failed':
    'An update from a signed file has failed on a member. `microctl update status` shows the cause and the rollback.',
  'upgrade-notice-failed':
    'Another member was not told to recheck the schema versions. If it keeps waiting, run `microctl doctor`.',
  'verification-failed':
    'The daily verification of the database could not run. The leader tries again in ten minutes.',
  'virtual-address-not-saved':
    "This member cannot store its copy of the cluster's virtual address, and keeps the previous one. It retries in each round. Check the disk.",
  'virtual-address-not-released':
    'The machine kept the virtual address during a shutdown. Check keepalived, or remove the address with `ip`.',
  'withdrawal-failed': 'A failed join left an incomplete member, which the cluster will remove.',
} satisfies Record<string, string>;

export type WarningEvent = keyof typeof WARNING_EVENTS;

interface LogEvent<Name extends string> {
  readonly event: Name;
  readonly [field: string]: unknown;
}

/** The logger of the daemon's own code. Every Nest logger satisfies it. A warning or an error must be in the catalog. */
export interface EventLogger {
  log(event: LogEvent<string>): void;
  warn(event: LogEvent<WarningEvent>): void;
  error(event: LogEvent<WarningEvent>): void;
  debug?(event: LogEvent<string>): void;
  verbose?(event: LogEvent<string>): void;
}
