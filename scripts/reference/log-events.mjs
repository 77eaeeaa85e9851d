/**
 * The events that a daemon logs as warnings or errors, for the table in `docs/troubleshooting.md`. The texts are
 * Markdown, with links relative to that page. `scripts/reference.spec.ts` compares the names with the source.
 */
export const WARNING_EVENTS = {
  'address-changed': {
    description: 'This member has moved to the address that it is configured with.',
    hint: 'No action needed.',
  },
  'address-lost': {
    description: 'The machine no longer has the IP at which the other members reach it.',
    hint: 'Restore the IP, or [give the member another address](how-to/addresses.md#when-a-member-loses-its-address).',
  },
  'address-not-announced': {
    description: 'This member has stopped telling offline members its new address.',
    hint: 'Fix the cause that the line names, then restart the daemon.',
  },
  'application-not-started': {
    description: 'A Nest lifecycle hook or a `databaseOpen` hook failed.',
    hint: 'Fix the hook that the line names. The next start calls it again.',
  },
  'audit-entry-dropped': {
    description:
      '1,000 audit entries with one outcome are waiting for the database, so the oldest was dropped.',
    hint: "Restore the quorum. The entry's ID finds it in this member's log.",
  },
  'audit-failed': {
    description:
      'A change could not be written to the audit log. The line names its actor, action and outcome.',
    hint: 'Fix the cause that the line names, such as a full disk.',
  },
  'audit-file-failed': {
    description:
      '`audit.json` could not be written. Entries that are not yet in the database do not survive a restart.',
    hint: 'Fix the cause that the line names, such as a full disk.',
  },
  'audit-file-unreadable': {
    description: '`audit.json` was corrupt, and was deleted.',
    hint: "Check the disk. Entries that had not reached the database remain only in this member's log.",
  },
  'audit-read-failed': {
    description:
      "The audit log could not be read from the database, so the response has only this member's recent entries.",
    hint: 'Run `microctl doctor`.',
  },
  'audit-store-failed': {
    description:
      'Audit entries could not be written to the database. The member keeps them, and retries every 5 s.',
    hint: 'Run `microctl doctor`.',
  },
  'authentication-failed': {
    description:
      'A client of the management server presented an invalid credential or login code. It is logged for the first failure of an address in a minute, and when the address reaches the limit.',
    hint: 'Give the client a valid credential. If you do not know the address, restrict access to the management port.',
  },
  'authenticator-failed': {
    description:
      "The application's `@ManagementAuthenticator()` threw, timed out or returned an invalid user. The request was rejected.",
    hint: 'Fix the cause that the line names. Until then, log in with `microctl console`.',
  },
  'authority-unreadable': {
    description: 'A CA chain received during a join could not be read and was skipped.',
    hint: 'If clients need the chain, [set it again](how-to/rotate-certificates.md).',
  },
  'background-queries-dropped': {
    description:
      '1,000 ticks of one timer are waiting for the database, and further ticks are dropped.',
    hint: 'Initialize or upgrade the member, or [start the timer in a `databaseOpen` hook](how-to/hooks-and-events.md#run-work-only-while-the-database-is-open).',
  },
  'bootstrap-failed': {
    description: '`microctl init --bootstrap` failed and was rolled back.',
    hint: 'Fix the cause that the line names, then retry.',
  },
  'certificate-catch-up-failed': {
    description: 'Members that missed a certificate rotation could not be updated in this round.',
    hint: 'No action needed. The next round retries.',
  },
  'certificate-dates-unknown': {
    description: 'A certificate file could not be read for the expiry check.',
    hint: 'Check the file that the line names.',
  },
  'certificate-expired': {
    description: 'A certificate has expired and is no longer trusted.',
    hint: 'See [Expired certificates](#expired-certificates).',
  },
  'certificate-expires-soon': {
    description: 'A certificate expires in the number of days that the line gives.',
    hint: 'Run `microctl certificates renew`, or set a new certificate.',
  },
  'certificate-files-unused': {
    description:
      '`certificates/` contains misnamed files for a server, so the server presents another certificate.',
    hint: 'Name them `<server>.crt` and `<server>.key`.',
  },
  'certificate-not-caught-up': {
    description: 'A member still lacks the new certificate.',
    hint: 'If it is a Go member or runs an earlier release, copy `cluster.crt` and `cluster.key` to it and restart it. Otherwise check which machine answers at its address.',
  },
  'certificate-not-delivered': {
    description: 'A new certificate did not reach one member.',
    hint: 'Start that member. It then receives the certificate.',
  },
  'certificate-not-noted': {
    description:
      'An announced cluster certificate could not be saved, for example because the disk is full.',
    hint: 'Free some space. The member then receives the certificate.',
  },
  'certificate-not-withdrawn': {
    description:
      'A rotation of the cluster certificate was announced to this member but never completed.',
    hint: 'If the rotation was intended, retry it.',
  },
  'certificate-not-yet-valid': {
    description: 'The clock of this machine is behind, or the certificate starts in the future.',
    hint: 'Set the clock.',
  },
  'certificate-replaced-only-here': {
    description:
      'A certificate was rotated while the database was closed, so the other members were not notified.',
    hint: 'Rotate it again when the member is `ONLINE`.',
  },
  'cluster-messages-dropped': {
    description: 'Bus messages for a member were dropped. Further drops are logged once a minute.',
    hint: 'For `unreachable`, check that member. For `queue-full`, send less at once. For `not-ready`, emit after startup.',
  },
  'cluster-message-listener-failed': {
    description: 'A listener for a bus message threw an error. The message is not delivered again.',
    hint: 'Fix the listener for the topic that the line names.',
  },
  'cluster-event-listener-failed': {
    description: 'An event listener of the application threw an error.',
    hint: 'Fix the listener. The other listeners received the event.',
  },
  'connections-cut': {
    description: 'Clients were still connected when the drain timeout of a listener expired.',
    hint: 'If they need more time, raise `drainConnectionsTimeout`.',
  },
  'credentials-not-saved': {
    description:
      '`management-credentials.json` could not be written. Revocations that are not yet in the database do not survive a restart of this member.',
    hint: 'Fix the cause that the line names, such as a full disk. The next change retries the write.',
  },
  'database-close-hook-failed': {
    description: 'A `databaseClose` hook failed or timed out. The database closed anyway.',
    hint: 'Fix the hook.',
  },
  'database-engine-can-lose-data': {
    description: 'The member runs a library with a known bug that can lose an acknowledged write.',
    hint: '[Move the cluster to the pinned engine](how-to/upgrade.md#move-a-cluster-to-the-pinned-engine).',
  },
  'database-engine-untested': {
    description:
      'The engine was built from a later release of libdqlite than the pinned one. The patches were not tested with that release.',
    hint: 'In production, use an engine that was [built from the pinned release](install.md#build-the-engine).',
  },
  'database-process-restarting': {
    description:
      'The database process crashed, or was killed because it did not respond or had stopped applying committed entries.',
    hint: 'No action needed if it happens once. Otherwise read the reason, and check for low memory, a slow disk or an endless statement. If the event has a `backtrace`, include it in your bug report.',
  },
  'database-suspended-on-full-disk': {
    description: 'The disk is full, so this member serves only reads.',
    hint: 'Free some space.',
  },
  'disk-space-exhausted': {
    description: 'The disk is almost full. Writes are rejected, and the member stops replicating.',
    hint: 'Free some space.',
  },
  'disk-space-low': {
    description: 'Free space is below the minimum. Writes are rejected to protect the database.',
    hint: 'Free some space.',
  },
  'diagnosis-failed': {
    description: 'A background diagnosis failed. The start times of problems may be late.',
    hint: 'Run `microctl doctor`, and report the error if it persists.',
  },
  'status-not-saved': {
    description: 'The start times of problems could not be saved. A restart resets them.',
    hint: 'Check the disk of the state directory.',
  },
  'entity-mismatch': {
    description: 'An entity does not match its table, so its queries or inserts fail.',
    hint: '[Add the missing migration](how-to/add-a-migration.md).',
  },
  'exposed-key-not-remembered': {
    description: 'A key is compromised, and the daemon could not record that for the doctor.',
    hint: 'Rotate the key now: [Rotate certificates](how-to/rotate-certificates.md).',
  },
  'free-space-unknown': {
    description: 'The file system did not report its free space.',
    hint: 'Check the disk and its mount.',
  },
  'formation-problem': {
    description:
      'A member has found a second cluster, a founder with a different secret, or an unusable secret file.',
    hint: 'Do what the line says. See [Form a cluster](how-to/form-a-cluster.md).',
  },
  'formation-round-failed': {
    description: 'A round of formation failed unexpectedly.',
    hint: 'Fix the cause that the line names. The daemon retries within a minute.',
  },
  'handover-failed': {
    description: 'The leader shut down without transferring leadership.',
    hint: 'No action needed: the other members elect a leader. If it happens on every restart, check that a quorum of voters is running.',
  },
  'heartbeat-failed': {
    description: 'The leader could not reach a member.',
    hint: 'Start the member, or check the network.',
  },
  'heartbeat-round-failed': {
    description: 'A heartbeat round was aborted.',
    hint: 'If it happens repeatedly, run `microctl doctor`.',
  },
  'hook-abandoned': {
    description: "The application's `heartbeat` hook took longer than two intervals.",
    hint: 'Shorten the hook, or move its work to the background.',
  },
  'inherited-socket-unusable': {
    description: 'systemd passed a socket that cannot be listened on.',
    hint: 'See [Deploy](how-to/deploy.md).',
  },
  'inherited-socket-unused': {
    description: 'systemd passed a socket that matches no listener.',
    hint: "Compare its address with the daemon's options.",
  },
  'interrupted-initialisation-undone': {
    description: 'The daemon exited during a bootstrap or join, which has now been rolled back.',
    hint: 'Run `microctl init` again.',
  },
  'ip-changed': {
    description:
      'The configured address has no host, and the machine has a new IP. The daemon exits.',
    hint: 'Start it again if no service manager does. It then [moves to the new IP](how-to/addresses.md#follow-a-dhcp-lease).',
  },
  'join-address-unreachable': {
    description: 'One of the addresses in the join token is unreachable.',
    hint: 'No action needed if the join succeeded through another address.',
  },
  'join-failed': {
    description: '`microctl init` failed to join the cluster and was rolled back.',
    hint: 'Fix the cause that the line names, then retry. The token is still valid.',
  },
  'join-refused': {
    description: 'A member rejected the join.',
    hint: 'See the reason in the line.',
  },
  'key-files-not-settled': {
    description:
      'Backup copies of the key pairs that existed before `microctl init` could not be deleted.',
    hint: 'When the member is healthy, delete `.found-keys` in the state directory.',
  },
  'key-files-replaced': {
    description: "The cluster's certificates replaced files that an operator had provided.",
    hint: 'The old files are in the directory that the line names. Delete it when you no longer need them.',
  },
  'leadership-kept-on-full-disk': {
    description: "The leader's disk is full, and the leadership transfer failed.",
    hint: 'Free some space, and start more members.',
  },
  'leftover-not-deleted': {
    description:
      'A command that ran as root was killed and left a copy of the data, which the daemon cannot delete.',
    hint: 'As root, delete the directory that the line names.',
  },
  'listener-certificate-kept': {
    description:
      'The new certificate files of a listener are unusable, so it still presents the old certificate.',
    hint: 'Provide a certificate and its matching key.',
  },
  'listener-not-restored': {
    description: 'An address change failed, and this listener could not be reopened.',
    hint: 'Free the address, and set it again.',
  },
  'management-certificate-not-loaded': {
    description:
      'The certificate of the management server could not be read or renewed. The previous one stays in use.',
    hint: 'Fix the files that the line names. The daemon retries every minute.',
  },
  'management-file-failed': {
    description: 'A `@ManagementFiles()` method threw an error.',
    hint: 'Fix the cause that the line names.',
  },
  'member-reaped': {
    description: 'The leader removed a member that never completed its join.',
    hint: 'Join the member again.',
  },
  'member-reset': {
    description: 'This member was removed, and has moved its state aside.',
    hint: 'No action needed.',
  },
  'member-reset-failed': {
    description: 'This member was removed, but its files could not be moved aside.',
    hint: 'Fix the cause that the line names, and restart the daemon.',
  },
  'member-shows-unknown-certificate': {
    description:
      "The server at a member's address presents a certificate that is not the cluster's.",
    hint: 'Check which process listens on that address.',
  },
  'memory-short': {
    description: 'The database needs more memory than this member has, so inserts are rejected.',
    hint: 'Delete rows, or give the members more memory.',
  },
  'metrics-failed': {
    description: 'A request for metrics failed.',
    hint: 'See the reason in the line.',
  },
  'module-missing': {
    description: 'A decorator such as `@ConsolePage()` has no effect without its module.',
    hint: 'Import the module that the line names.',
  },
  'move-delayed': {
    description: 'This member cannot move to its new address yet, and keeps retrying.',
    hint: 'Follow the advice in the line. See [If a member cannot move](how-to/addresses.md#if-a-member-cannot-move).',
  },
  'new-member-hook-failed': {
    description:
      'After a join, the `newMember` hook of another member failed, or that member was unreachable.',
    hint: 'The join has succeeded, and the hook is not retried. Check the log of the member that the line names.',
  },
  'own-key-not-shared': {
    description:
      "The key pair of an additional server uses this member's private key, so it was not sent to a joining member.",
    hint: 'Run `microctl certificates set` with another key for that server.',
  },
  'ported-from-missing': {
    description:
      "An entity has a column type of PostgreSQL or MySQL, but queries follow SQLite's rules.",
    hint: 'Set `typeorm.portedFrom`, and generate a migration.',
  },
  'private-key-exposed': {
    description: "Accounts other than the daemon's can read a private key.",
    hint: 'Change the mode as the line says, and rotate the key: [Rotate certificates](how-to/rotate-certificates.md).',
  },
  'reaping-failed': {
    description: 'The leader could not check for incomplete joins.',
    hint: 'No action needed. The leader retries.',
  },
  'recovery-archive-kept': {
    description: 'The recovery archive was created on this member, so it is not loaded here.',
    hint: 'Delete it when all members are healthy.',
  },
  'recovery-completed': {
    description: 'An interrupted recovery was completed.',
    hint: 'No action needed.',
  },
  'recovery-loaded': {
    description: 'The database was replaced with the contents of a recovery archive.',
    hint: 'No action needed.',
  },
  'rejection-during-shutdown': {
    description: 'An unhandled promise rejection occurred during shutdown.',
    hint: 'Stop your timers in a shutdown hook, or handle their errors.',
  },
  'release-behind': {
    description: 'The cluster runs a newer release than this member.',
    hint: 'Upgrade this member.',
  },
  'removed-while-away': {
    description:
      'The cluster removed this member while its daemon was stopped, or an old image of the member was restored.',
    hint: 'Join it again with a new token. If the other members still list it, run `cluster remove` first.',
  },
  'rollback-failed': {
    description: 'A step of a failed bootstrap or join could not be rolled back.',
    hint: 'Restart the daemon, which completes the rollback.',
  },
  'scheduled-backup-failed': {
    description: 'A scheduled backup was not stored, or an expired one was not deleted.',
    hint: 'Check the directory or [the bucket](how-to/back-up-and-restore.md#when-a-backup-fails) that the line names.',
  },
  'schema-behind': {
    description: 'Another member has a newer schema.',
    hint: '[Upgrade](how-to/upgrade.md) this member.',
  },
  'schema-contract-failed': {
    description:
      'A `contract()` migration failed. All members keep serving, and the leader retries it.',
    hint: 'Fix the data, or roll out a release with a corrected migration.',
  },
  'schema-expand-invalid': {
    description:
      'An `expand()` migration would break the previous release. A new database accepts it, but an upgrade will not.',
    hint: '[Split the migration](how-to/add-a-migration.md), or remove the mark.',
  },
  'schema-trial-skipped': {
    description:
      "The dry run of the new release's migrations was skipped, for the reason in the line.",
    hint: 'No action needed. To test the migrations yourself, see [Upgrade a cluster](how-to/upgrade.md).',
  },
  'schema-update-deferred': {
    description: 'This member does not run the program in `SCHEMA_UPDATE` yet. `reason` says why.',
    hint: 'Start any offline member, or [upgrade](how-to/upgrade.md) this member manually.',
  },
  'schema-update-failed': {
    description: 'The program in `SCHEMA_UPDATE` failed.',
    hint: 'Run it manually.',
  },
  'schema-update-impossible': {
    description:
      'A migration of the new release fails on the existing data. The other members keep running the old release.',
    hint: 'Fix the data, or reinstall the old release: [Upgrade a cluster](how-to/upgrade.md).',
  },
  'schema-versions-refilled': {
    description:
      'The `schemas` table was empty, and was refilled with the versions that the members last ran.',
    hint: 'Check whether other tables were emptied too. If so, [restore a backup](how-to/back-up-and-restore.md).',
  },
  'service-manager-unreachable': {
    description: 'The daemon cannot write to `NOTIFY_SOCKET`.',
    hint: 'See [Deploy](how-to/deploy.md).',
  },
  'shutdown-hook-abandoned': {
    description:
      'A shutdown hook did not finish while background work was waiting for a closed database.',
    hint: 'No action needed. The queue delivers the job again.',
  },
  'setting-ignored': {
    description: 'An environment variable is unknown, or a group of settings is incomplete.',
    hint: 'Do what the line says. See [Environment variables](reference/environment.md).',
  },
  'start-delayed': {
    description:
      'This member has not reached a quorum within `timeouts.ready`. It has a management server, so it keeps waiting instead of exiting.',
    hint: 'Run `microctl doctor` here and on another member.',
  },
  'start-hooks-slow': {
    description:
      "The application's Nest lifecycle hooks have been using the database for a long time.",
    hint: 'Shorten them. The application serves no requests until they finish.',
  },
  'trust-file-invalid': {
    description: 'A file in `truststore/` is damaged and was skipped.',
    hint: 'No action needed. The next heartbeat rewrites it.',
  },
  'trust-files-missing': {
    description: '`truststore/` was emptied. The daemon keeps the entries that it had loaded.',
    hint: 'Find out what deleted the files. The next heartbeat rewrites them.',
  },
  'trust-listener-failed': {
    description: 'A component of the daemon failed to apply a trust store change.',
    hint: 'Restart the daemon if it rejects a new member.',
  },
  'trust-not-refreshed': {
    description: 'The member list could not be read to refresh the trust store.',
    hint: 'No action needed. The next heartbeat retries.',
  },
  'trust-plan-unreadable': {
    description: 'A change to `truststore/` was interrupted, and its journal is unreadable.',
    hint: 'Run `microctl doctor --fix`.',
  },
  'trust-reload-failed': {
    description: '`truststore/` could not be reloaded after a change.',
    hint: 'Check the files and their owner.',
  },
  'trust-update-failed': {
    description: 'The database process was not notified of a trust store change.',
    hint: 'Restart the daemon if a member cannot replicate with it.',
  },
  'trust-watch-degraded': {
    description: 'External changes to `truststore/` are detected with a delay.',
    hint: 'No action needed, unless you edit these files by hand.',
  },
  'truststore-add-failed': {
    description: 'Another member could not be notified to trust a new member.',
    hint: 'No action needed. The next heartbeat that reaches it updates its trust store.',
  },
  'truststore-remove-failed': {
    description: 'Another member could not be notified to stop trusting a removed member.',
    hint: 'Start that member, or check the network. It trusts the removed member until a heartbeat reaches it.',
  },
  'tunnel-refused': {
    description: 'A database connection between two members was rejected.',
    hint: 'No action needed. The other member reconnects.',
  },
  'upgrade-notice-failed': {
    description: 'Another member could not be notified to check the schema versions again.',
    hint: 'No action needed, unless that member keeps waiting for an upgrade: then run `microctl doctor`.',
  },
  'withdrawal-failed': {
    description: "A failed join could not be rolled back on the cluster's side.",
    hint: 'No action needed. The cluster removes the incomplete member, and `microctl doctor` shows it until then.',
  },
};
