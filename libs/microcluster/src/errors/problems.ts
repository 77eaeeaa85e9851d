/**
 * The catalog of specific problems, each with a hint. Errors, the CLI, log lines and the doctor take their advice from
 * here (see `hints.ts`).
 *
 * `docs/reference/errors.md` lists the reasons, and the other entries that have a doc comment. The comment's Markdown
 * replaces the description and the hint on that page, and `@message` is what the operator sees.
 */
import type { MicroclusterErrorCode } from './catalog.js';

/** What the process was doing when a system call failed. The same `errno` needs different advice in each case. */
export type SystemOperation =
  | 'daemon-file'
  | 'command-file'
  | 'listen'
  | 'connect-member'
  | 'connect-management'
  | 'connect-socket';

export interface Problem {
  /** What happened. */
  readonly description: string;
  /** What to do, as a lowercase clause that can follow a message. `{name}` is a placeholder. */
  readonly hint: string;
  /** The operation and the Node error codes that identify the problem, if the operating system reports it. */
  readonly system?: readonly [SystemOperation, ...string[]];
  /**
   * What the setup page shows if a bootstrap or join fails with this problem. Its reader has a browser, but no shell.
   * `{cause}` is the message of the failed request, without its hint. A listener has `{address}` and `{port}`.
   */
  readonly browser?: string;
}

/** A problem that callers see as `error.reason` and in the `X-Microcluster-Reason` header. */
export interface Reason extends Problem {
  /** The error code that this reason usually refines. */
  readonly refines: MicroclusterErrorCode;
  /**
   * Matches the message that the Go protocol fixes. That message cannot include the hint, so the CLI appends it. The
   * pattern identifies the problem in responses from Go daemons, which send no reason for it.
   */
  readonly fixedMessage?: RegExp;
  /** Set if the reason describes the responding daemon. A member does not forward it from a peer to its own caller. */
  readonly isLocal?: true;
}

export const NEW_TOKEN = 'In the console of a member, choose “Add member” to get a new token';
const IF_REPLACEMENT =
  'If this machine replaces a dead one, remove that member on the page Members, and get a new token with “Add member”';
const NOT_READY =
  'The cluster is not ready. Check that its members are on, are connected and run the same release, and try again';

/** Append-only: the names are public. */
export const REASONS = {
  /**
   * Most voters are offline or partitioned from this member, or an election is in progress. Retry. After 30 s, [check
   * from another machine](../operate/recover.md#check-from-another-machine) whether this member is cut off.
   *
   * @message This member cannot reach a leader
   */
  NO_LEADER: {
    refines: 'UNAVAILABLE',
    description: 'This member cannot reach a leader',
    hint: 'try again in a few seconds. If this persists, it may be cut off from the others: run "microctl doctor" here and on another member',
    browser: NOT_READY,
  },
  MEMBERS_UNREACHABLE: {
    refines: 'UNAVAILABLE',
    description: 'Too few members are reachable, and nothing was changed',
    hint: 'check the network, start any that are stopped, and try again',
  },
  /**
   * This member runs the new release. [Upgrade](../operate/upgrade.md) the other members, unless the message says
   * `cannot be applied`: then a migration has failed, so roll this member back.
   *
   * @message Database is waiting for an upgrade: ...
   */
  UPGRADE_IN_PROGRESS: {
    refines: 'FAILED',
    description: 'The cluster is waiting for members that run the previous release',
    hint: 'finish the upgrade first',
    browser:
      'The cluster is being upgraded. Install the same release on all machines, and try again',
  },
  /**
   * The member's schema version or API extensions differ from the cluster's. Install the same release on both.
   *
   * @message This node's version is behind, please upgrade
   */
  RELEASE_DIFFERS: {
    refines: 'FAILED',
    description: "The member's schema version or API extensions differ from the cluster's",
    hint: 'install the same release on both',
    fixedMessage: /registries have different/,
    browser:
      'This machine and the cluster run different releases. Install the same release on both, and try again',
  },
  /**
   * The daemon already belongs to a cluster, or is bootstrapping or joining one. If you bootstrapped it by mistake,
   * removal fails with `Cannot leave a cluster with 1 members`. To discard its data, stop the daemon and empty its
   * state directory, including hidden files.
   *
   * @message Unable to initialize cluster: Database is online
   */
  ALREADY_INITIALISED: {
    refines: 'FAILED',
    description: 'The daemon already belongs to a cluster, or is bootstrapping or joining one',
    hint: 'check its status with "microctl cluster list"',
  },
  TOKEN_FOR_ANOTHER_NAME: {
    refines: 'BAD_REQUEST',
    description: 'The join token was issued for another name',
    hint: 'join with the name in the token, or create a token for the requested name or for any name',
    fixedMessage: /SAN does not contain join token name/,
    browser:
      "{cause}. Enter the name that you entered in “Add member”, or get a token for this machine's name",
  },
  /** @message Remote with address "..." exists */
  ADDRESS_TAKEN: {
    refines: 'FAILED',
    description: 'Another member has this address',
    hint: 'use a different address, or first remove the member that has this one (with --force if it is lost)',
    fixedMessage: /Remote with address ".*" exists$|entry already exists \(same address\)$/,
    browser: `A member already has this address. Give this machine another IP. ${IF_REPLACEMENT}`,
  },
  CLOCKS_DIFFER: {
    refines: 'FAILED',
    description: 'The clock of the joining machine or of the cluster is wrong',
    hint: 'check the clocks of both machines',
    browser: '{cause}. Correct the date and time of the machine that is wrong, and try again',
  },
  /**
   * A request was sent, but its response did not arrive. Unless the write is idempotent, check whether it took effect
   * before you retry it.
   *
   * @message ... may or may not have taken effect
   */
  OUTCOME_UNKNOWN: {
    refines: 'FAILED',
    description: 'The request may or may not have taken effect',
    hint: 'check before you retry it',
  },
  /** @message Database is not yet initialized */
  NOT_IN_CLUSTER: {
    refines: 'DATABASE_NOT_OPEN',
    description: 'The daemon does not belong to a cluster',
    hint: 'run "microctl init". If this machine was a member, check its log: the cluster may have removed it, or the daemon may be using another state directory',
    fixedMessage: /^Database is not yet initialized$/,
    isLocal: true,
  },
  /** @message Database is still starting */
  DATABASE_STARTING: {
    refines: 'DATABASE_NOT_OPEN',
    description: 'The daemon is starting, bootstrapping or joining',
    hint: 'if this persists, run "microctl doctor"',
    fixedMessage: /^Database is still starting$/,
    isLocal: true,
  },
  /** @message This "core_cluster_members" entry already exists (same certificate) */
  CERTIFICATE_TAKEN: {
    refines: 'CONFLICT',
    description: 'Another member has the same server.crt, for example because a machine was cloned',
    hint: 'each member needs a separate certificate, so delete server.crt and server.key in the state directory of the joining member, and restart its daemon',
    fixedMessage: /already exists \(same certificate\)$/,
    browser: `This machine is a copy of a member, and has the same key. Reinstall it. ${IF_REPLACEMENT}`,
  },
  /** @message Cluster member "..." not found in truststore */
  MEMBER_NOT_FOUND: {
    refines: 'FAILED',
    description: 'The cluster has no member with this name',
    hint: 'run "microctl cluster list" to see the names',
    fixedMessage: /^Cluster member ".*" not found in truststore;/,
  },
  /** @message CoreTokenRecord not found */
  TOKEN_NOT_FOUND: {
    refines: 'RECORD_NOT_FOUND',
    description: 'The cluster has no such join token',
    hint: 'run "microctl tokens list" to see the existing tokens',
    // If a colon follows, a joining member has already added the hint of JOIN_TOKEN_INVALID.
    fixedMessage: /CoreTokenRecord not found(?!:)/,
  },
  /** @message ... join attempts were unsuccessful. Last error: CoreTokenRecord not found */
  JOIN_TOKEN_INVALID: {
    refines: 'FAILED',
    description: 'The join token was already used, was revoked or has expired',
    hint: 'create a new one with "tokens add"',
    browser: `The token was already used, was revoked or has expired. ${NEW_TOKEN}`,
  },
  /** @message Failed to execute pre-remove hook on cluster member "...": Cannot connect to ... */
  REMOVAL_TARGET_UNREACHABLE: {
    refines: 'FAILED',
    description: 'The member to be removed is unreachable',
    hint: 'if the machine is lost, run the command again with --force',
    fixedMessage: /^Failed to execute pre-remove hook on .*: Cannot connect to /,
  },
  /**
   * @message Daemon is running (socket path exists: ...)
   * @message Contacted cluster member at ...; please shut down all cluster members
   */
  DAEMON_RUNNING: {
    refines: 'CONFLICT',
    description: 'Recovery requires all daemons to be stopped',
    hint: 'stop a service through its service manager, for example with "systemctl stop", because the manager may restart it after "microctl shutdown"',
    fixedMessage: /Daemon is running \(socket path exists|; please shut down all cluster members$/,
  },
  /**
   * The daemon is waiting for other machines to [form a cluster](../operate/form-a-cluster.md). The message names each one, and
   * the reason.
   *
   * @message Waiting to form or join a cluster: ...
   * @message The new cluster has 1 of 3 members: ...
   */
  CLUSTER_FORMING: {
    refines: 'UNAVAILABLE',
    description: 'The daemon is waiting for other machines to form a cluster',
    hint: 'run "microctl doctor" to see which ones, and why',
    isLocal: true,
  },
  /**
   * The cluster was created with "Rebuild from a backup". [Restore a backup, or start empty](../operate/rebuild.md).
   *
   * @message The cluster awaits a restore: the application has not started
   */
  RESTORE_AWAITED: {
    refines: 'UNAVAILABLE',
    description: 'The cluster awaits a restore',
    hint: 'add the other members and restore a backup, or run "microctl start-empty"',
  },
  /**
   * Go members, and releases without support for host names, accept only IP addresses. Give every member an `ip:port`
   * address, or first replace those members.
   *
   * @message ... cannot use host names
   */
  LITERAL_ADDRESS_REQUIRED: {
    refines: 'BAD_REQUEST',
    description: 'A member of the cluster, or the joining member, cannot use host names',
    hint: 'a cluster with Go members needs literal addresses, so give every member an ip:port address',
  },
  QUERY_WRITES: {
    refines: 'BAD_REQUEST',
    description: 'A read-only query has a statement that writes, and nothing was changed',
    hint: 'to allow writes, send the query without read_only=1',
  },
  /** @message Token expired */
  TOKEN_EXPIRED: {
    refines: 'FORBIDDEN',
    description: 'The join token has expired',
    hint: 'create a new one with "tokens add"',
    // Require the joining member's prefix, because an application's own error can have the same words.
    fixedMessage: /Last error: (?:.*: )?Token expired/,
    browser: `The token has expired. ${NEW_TOKEN}`,
  },
  TOKEN_IN_USE: {
    refines: 'CONFLICT',
    description: 'Another member is joining with this token',
    hint: 'wait for that join to finish, or issue a new token',
    browser: `Another machine is joining with this token. ${NEW_TOKEN}`,
  },
  /** @message Cluster certificate token does not match that of cluster member. ... */
  TOKEN_FOR_ANOTHER_CLUSTER: {
    refines: 'FAILED',
    description:
      'The join token belongs to another cluster, or the cluster certificate was rotated',
    hint: 'get the current token with "tokens list", or create one with "tokens add"',
    fixedMessage: /^Cluster certificate token does not match/,
    browser: `The token belongs to another cluster, or the cluster's key has changed since. ${NEW_TOKEN}`,
  },
  /** @message This "core_cluster_members" entry already exists (same name) */
  NAME_TAKEN: {
    refines: 'CONFLICT',
    description: 'Another member has this name, ignoring case',
    hint: 'join with another name',
    fixedMessage: /"core_cluster_members" entry already exists(?! \(same (?:address|certificate))/,
    browser: `A member already has this name. Get a token for another name. ${IF_REPLACEMENT}`,
  },
  /** @message Microcluster node membership is inconsistent across ... */
  MEMBERSHIP_INCONSISTENT: {
    refines: 'FAILED',
    description: 'The cluster has not finished adding or removing a member',
    hint: 'try again. If this persists, run "microctl doctor"',
    fixedMessage: /membership is inconsistent/,
    browser:
      'The cluster has not finished adding or removing a member. Check its Overview, and try again',
  },
  CLUSTER_NOT_READY: {
    refines: 'FAILED',
    description: 'No member in the join token is ready to admit a member',
    hint: 'run "microctl doctor" on a member, and try again',
    browser: NOT_READY,
  },
  CLUSTER_UNREACHABLE: {
    refines: 'FAILED',
    description: 'The joining member cannot connect to the addresses in the join token',
    hint: 'check the network, and that the members are running',
    browser:
      '{cause}. Check that the members are on, and that no firewall is in between. If their IPs have changed, get a new token with “Add member”',
  },
  /** @message A token for "..." exists already, revoke it first: ... */
  TOKEN_EXISTS: {
    refines: 'CONFLICT',
    description: 'An unused join token has this name',
    hint: 'show it with "microctl tokens list", or delete it with "microctl tokens revoke" and try again',
    fixedMessage: /^A token for ".*" exists already/,
  },
} as const satisfies Record<string, Reason>;

/** All problems. Only the names in {@link REASONS} are public. */
export const PROBLEMS = {
  ...REASONS,

  // Files of the daemon. The hint follows the system's message, which names the file.
  FILE_SYSTEM_READ_ONLY: {
    system: ['daemon-file', 'EROFS'],
    description: 'its file system is mounted read-only',
    hint: 'check dmesg for a failing disk, then make it writable with mount -o remount,rw',
  },
  FILE_ACCESS_DENIED: {
    system: ['daemon-file', 'EACCES'],
    description: "the daemon's account cannot access it",
    hint: 'change its owner with chown (or chown -R for the whole state directory), and check the modes of its parent directories',
  },
  FILE_PROTECTED: {
    system: ['daemon-file', 'EPERM'],
    description: 'it is protected',
    hint: 'check its owner, and that neither chattr +i nor a security module applies to it',
  },
  FILE_SYSTEM_FULL: {
    system: ['daemon-file', 'ENOSPC'],
    description: 'its file system is full',
    hint: 'delete what is not needed, or enlarge it',
  },
  INODES_EXHAUSTED: {
    description: 'its file system has too few free inodes',
    hint: 'delete files that are not needed, and check with df -i',
  },
  DIRECT_IO_UNSUPPORTED: {
    description: 'its file system does not support direct I/O, which dqlite needs',
    hint: 'move the state directory to a file system such as ext4 or XFS',
  },
  STATE_ON_TMPFS: {
    description: 'it is on tmpfs or ramfs, so a reboot deletes the data',
    hint: 'move the state directory to a file system such as ext4 or XFS, or set STATE_DIR_ALLOW_TMPFS=1 for the daemon if the data is disposable',
  },
  QUOTA_EXCEEDED: {
    system: ['daemon-file', 'EDQUOT'],
    description: "the daemon's account has exceeded its disk quota",
    hint: 'delete unneeded files, or raise the quota',
  },
  DISK_FAILING: {
    system: ['daemon-file', 'EIO'],
    description: 'its disk cannot be read or written',
    hint: 'check the kernel log with dmesg, and replace the disk',
  },
  PROCESS_FILE_LIMIT: {
    system: ['daemon-file', 'EMFILE'],
    description: 'the daemon has too many open files',
    hint: 'raise its limit (LimitNOFILE under systemd)',
  },
  SYSTEM_FILE_LIMIT: {
    system: ['daemon-file', 'ENFILE'],
    description: 'the machine has too many open files',
    hint: 'raise fs.file-max',
  },

  // The directory of the scheduled backups. `{create}` is a command that creates it for the daemon's account.
  BACKUP_DIRECTORY_SANDBOXED: {
    description: "the service's sandbox makes it read-only",
    hint: 'run "{create}", add ReadWritePaths={path} under [Service] with "systemctl edit {unit}", and restart the service. The user {uid} also needs access to its parents',
  },
  BACKUP_DIRECTORY_IN_HOME: {
    description: "the service's sandbox protects the home directories",
    hint: 'choose a directory outside of them. Or run "{create}", add ProtectHome=tmpfs and BindPaths={path} under [Service] with "systemctl edit {unit}", and restart the service',
  },
  BACKUP_DIRECTORY_READ_ONLY: {
    description: 'it is mounted read-only',
    hint: 'mount it without the option ro, or choose another directory',
  },
  BACKUP_DIRECTORY_ACCESS_DENIED: {
    description: "the daemon's account cannot write to it",
    hint: 'run "{create}", and check the modes of the directory and its parents. Mount a CIFS share or a FAT drive with the option uid={uid} instead',
  },
  BACKUP_DIRECTORY_IS_FILE: {
    description: 'it or one of its parents is not a directory',
    hint: 'choose another path',
  },
  BACKUP_DIRECTORY_PRIVATE_TMP: {
    description: 'systemd deletes it whenever the service stops, because of PrivateTmp=',
    hint: 'choose a directory outside of /tmp and /var/tmp, such as /srv/backups/{name}',
  },
  BACKUP_DIRECTORY_ON_TMPFS: {
    description: 'it is on tmpfs or ramfs, so a reboot deletes the backups',
    hint: 'choose a directory on a disk, such as /srv/backups/{name}, or set STATE_DIR_ALLOW_TMPFS=1 for the daemon if the data is disposable',
  },
  BACKUP_FILE_TOO_LARGE: {
    description: 'the backup exceeds the limit on the size of a file, which is 4 GiB on FAT32',
    hint: 'use a file system such as exFAT or ext4',
  },
  BACKUP_NAME_INVALID: {
    description: 'FAT drives and Windows shares reject the characters " * : < > ? \\ | in a name',
    hint: 'choose a name without them',
  },

  // Files that a command opens. The description replaces the system's message.
  INPUT_MISSING: {
    system: ['command-file', 'ENOENT'],
    description: 'There is no file "{path}"',
    hint: 'check the path',
  },
  INPUT_ACCESS_DENIED: {
    system: ['command-file', 'EACCES', 'EPERM'],
    description: 'This account may not open "{path}"',
    hint: "use the daemon's account, for example with sudo",
  },
  INPUT_IS_DIRECTORY: {
    system: ['command-file', 'EISDIR'],
    description: 'A directory was given where a file is needed',
    hint: 'check the path',
  },
  INPUT_IS_PIPE: {
    system: ['command-file', 'ESPIPE'],
    description: 'A pipe was given where a file is needed',
    hint: 'write it to a file first',
  },

  // Listening
  ADDRESS_NOT_LOCAL: {
    system: ['listen', 'EADDRNOTAVAIL'],
    description: 'no network interface of this machine has this address',
    hint: 'if the address of the machine has changed, set the new one with --address, MICROCLUSTER_ADDRESS or the option address. Behind NAT, also set --listen-address. If the machine is a clone, start it with an empty state directory',
    browser:
      'This machine does not have the IP address {address}. Check its network settings, reload the page, and try again',
  },
  PORT_IN_USE: {
    system: ['listen', 'EADDRINUSE'],
    description: 'another program uses this port',
    hint: 'stop that program, or choose another port',
    browser:
      'Another program on this machine uses port {port}. Stop that program and try again, or ask your vendor how to change the port',
  },
  PORT_PRIVILEGED: {
    system: ['listen', 'EACCES'],
    description: 'a port below 1024 needs the capability CAP_NET_BIND_SERVICE',
    hint: 'grant it, or choose a higher port',
    browser:
      'The daemon is not permitted to use port {port}. Ask your vendor how to change the port',
  },

  // Connecting to a management server
  /**
   * The management server's certificate is self-signed by default. Pass `--fingerprint` or `--ca-file`.
   *
   * @message Cannot connect to ...: its certificate is self-signed, or its CA is not trusted
   */
  MANAGEMENT_CERTIFICATE_UNKNOWN: {
    description: 'its certificate is self-signed, or its CA is not trusted',
    hint: 'pass the fingerprint that "microctl console" prints on that member with --fingerprint, or the CA with --ca-file',
  },
  MANAGEMENT_CERTIFICATE_MISMATCH: {
    description: 'it presents a certificate with another fingerprint, {fingerprint}',
    hint: 'check the URL. If the certificate was rotated, run "microctl console" on that member to read the new fingerprint',
  },
  MANAGEMENT_CERTIFICATE_WRONG_HOST: {
    system: ['connect-management', 'ERR_TLS_CERT_ALTNAME_INVALID'],
    description: 'its certificate is not valid for this host',
    hint: 'use a host that the certificate names, or pass --fingerprint instead of a CA',
  },
  MANAGEMENT_CERTIFICATE_EXPIRED: {
    system: ['connect-management', 'CERT_HAS_EXPIRED'],
    description: 'its certificate has expired',
    hint: "check this machine's clock, and rotate the certificate of the management server",
  },
  MANAGEMENT_WITHOUT_TLS: {
    system: [
      'connect-management',
      'ERR_SSL_WRONG_VERSION_NUMBER',
      'ERR_SSL_PACKET_LENGTH_TOO_LONG',
    ],
    description: 'it does not use TLS',
    hint: 'check the port, and use http:// for a management server on a loopback address without TLS',
  },
  MANAGEMENT_CONNECTION_REFUSED: {
    system: ['connect-management', 'ECONNREFUSED'],
    description: 'nothing listens there',
    hint: 'check the URL, and that the daemon is running with a management address',
  },

  // Connecting to a member
  CONNECTION_REFUSED: {
    system: ['connect-member', 'ECONNREFUSED'],
    description: 'nothing listens there',
    hint: 'check the address, and that the daemon is running',
  },
  /**
   * Two machines may have swapped their IPs. Update the DNS record or the port forwarding, and the members reconnect.
   *
   * @message Cannot connect to ...: another member or server responds there
   */
  WRONG_RECIPIENT: {
    system: ['connect-member', 'ERR_SSL_TLSV1_UNRECOGNIZED_NAME'],
    description: 'another member or server responds there',
    hint: "check that the address still leads to this member's machine",
  },
  HOST_NAME_UNKNOWN: {
    system: ['connect-member', 'ENOTFOUND'],
    description: 'its host name does not resolve',
    hint: 'check the name, and its entry in DNS or /etc/hosts',
  },
  RESOLVER_UNAVAILABLE: {
    system: ['connect-member', 'EAI_AGAIN'],
    description: 'no DNS server has answered for its host name',
    hint: "check the name, and this machine's DNS servers",
  },
  CONNECTION_RESET: {
    system: ['connect-member', 'ECONNRESET'],
    description: 'it closed the connection',
    hint: 'check that the address belongs to a daemon of this cluster, and read its log',
  },
  CONNECT_TIMEOUT: {
    system: ['connect-member', 'ETIMEDOUT'],
    description: 'the connection timed out',
    hint: 'check the network and its firewalls',
  },
  HOST_UNREACHABLE: {
    system: ['connect-member', 'EHOSTUNREACH', 'EHOSTDOWN'],
    description: 'there is no route to it',
    hint: 'check the network',
  },
  NETWORK_UNREACHABLE: {
    system: ['connect-member', 'ENETUNREACH'],
    description: 'there is no route to its network',
    hint: 'check the network',
  },
  ROUTE_DISCARDS: {
    system: ['connect-member', 'EINVAL'],
    description: 'a blackhole route on this machine discards the traffic to it',
    hint: "check this machine's routes",
  },
  CONNECT_PROHIBITED: {
    system: ['connect-member', 'EACCES', 'EPERM'],
    description: 'a route, a firewall or a security policy prohibits the connection',
    hint: "check this machine's routes and firewall, and the restrictions of the service",
  },
  NO_SOURCE_ADDRESS: {
    system: ['connect-member', 'EADDRNOTAVAIL', 'EAFNOSUPPORT', 'ENETDOWN'],
    description: 'this machine has no usable address or free port to connect from',
    hint: "check this machine's network interfaces",
  },
  // Also EINVAL. See `findSystemProblem`.
  ADDRESS_INCOMPLETE: {
    description: 'the address is incomplete',
    hint: 'add an IPv6 zone, such as %eth0',
  },
  ZONE_UNKNOWN: {
    description:
      'the zone of this link-local address names no active network interface of this machine',
    hint: 'give the interface the same name on all machines, or use addresses that are not link-local',
  },
  PEER_CERTIFICATE_EXPIRED: {
    system: ['connect-member', 'CERT_HAS_EXPIRED'],
    description: 'its certificate has expired',
    hint: "check this machine's clock, and rotate the cluster certificate",
  },
  PEER_CERTIFICATE_NOT_YET_VALID: {
    system: ['connect-member', 'CERT_NOT_YET_VALID'],
    description: 'its certificate is not valid yet',
    hint: 'check the clocks of both machines',
  },
  PEER_CERTIFICATE_UNKNOWN: {
    description: "it presents a certificate that is not the cluster's",
    hint: 'check that the address belongs to a member of this cluster',
  },
  MEMBER_LOST: {
    description: 'a recovery has declared it lost',
    hint: 'it does not reset itself, so make sure that its daemon stays stopped',
  },
  CONNECT_FAILED: {
    description: 'the connection failed',
    hint: 'check that a daemon is running there',
  },
  CREDENTIALS_MISSING: {
    description: 'the state directory lacks the key pair or the cluster certificate',
    hint: 'check the path of the state directory, and that the daemon belongs to a cluster',
  },
  TOKEN_ONLY_LOOPBACK: {
    description: 'the token lists only loopback addresses, which no other machine can reach',
    hint: 'bootstrap the cluster with a network address',
  },

  // Connecting to the control socket
  /**
   * The daemon is not running, or uses another state directory or account. Use the daemon's account, or one in the
   * socket's group.
   *
   * @message Cannot connect to the control socket ...
   */
  SOCKET_MISSING: {
    system: ['connect-socket', 'ENOENT'],
    description: 'it does not exist',
    hint: 'start the daemon (restart it if it is running), or check the path of the state directory',
  },
  SOCKET_PATH_INVALID: {
    system: ['connect-socket', 'ENOTDIR'],
    description: 'it does not exist',
    hint: 'check the path of the state directory',
  },
  SOCKET_STALE: {
    system: ['connect-socket', 'ECONNREFUSED'],
    description: 'no daemon listens on it',
    hint: 'start the daemon',
  },
  SOCKET_RESET: {
    system: ['connect-socket', 'ECONNRESET'],
    description: 'the daemon closed the connection',
    hint: "check the daemon's log",
  },
  SOCKET_ACCESS_DENIED: {
    system: ['connect-socket', 'EACCES'],
    description: 'permission is denied',
    hint: "use the daemon's account, or an account in the group that its SOCKET_GROUP names",
  },

  // Certificates and keys
  CERTIFICATE_NOT_YET_VALID: {
    description: 'A certificate is not valid yet',
    hint: 'set the clock',
  },
  MEMBER_CERTIFICATE_EXPIRED: {
    description: 'server.crt has expired',
    hint: 'check the clock first. If it is right, run microctl doctor, because the repair depends on the certificates of the other members',
  },
  CLUSTER_CERTIFICATE_EXPIRED: {
    description: 'cluster.crt has expired',
    hint: 'check the clock first. If the other members have a newer certificate, wait for them to send it, or copy their cluster.crt and cluster.key. Otherwise run microctl certificates set cluster CERTIFICATE KEY if this is the only member, or stop all daemons, put the same new cluster.crt and cluster.key into the state directory of every member, and start them',
  },
  SERVER_CERTIFICATE_EXPIRED: {
    description: 'The certificate of an additional server has expired',
    hint: 'run microctl certificates set {name} CERTIFICATE KEY',
  },
  KEY_FILE_READABLE: {
    description: 'Other accounts can read a key file',
    hint: 'run chmod 600 on it, and rotate the key if other users may have read it',
  },
  KEY_IN_LINKED_CERTIFICATE: {
    description: 'A certificate file links to a readable file that contains a private key',
    hint: 'point the link to a file that contains only the certificates, and rotate the key',
  },
  KEY_IN_CERTIFICATE: {
    description: 'A certificate file contains a private key',
    hint: 'move the private key into a separate file, because the certificate file is public',
  },
  KEY_REMOVED_FROM_CERTIFICATE: {
    description: 'A certificate file contained a private key, which the daemon has removed',
    hint: 'rotate the certificate and its key, because the key may be compromised',
  },

  // Findings of the doctor
  ENGINES_DIFFER: {
    description: 'The members use different database engines',
    hint: 'remove the member with the embedded engine, and join it again with dqlite',
  },
  ENGINE_EMBEDDED: {
    description: 'The embedded engine keeps one copy of the data, and no member can join',
    hint: 'for a cluster, start the daemon with MICROCLUSTER_ENGINE=dqlite, which keeps the data',
  },
  VERSIONS_DIFFER: {
    description: 'The members run different versions',
    hint: 'finish the upgrade: install the same release on all of them and restart their daemons',
  },
  SCHEMA_VERSIONS_DIFFER: {
    description: 'The members have different schema versions',
    hint: 'fix the other problems first, then finish the upgrade or roll it back',
  },
  API_EXTENSIONS_DIFFER: {
    description: 'The members have different API extensions',
    hint: 'install the same release on all of them',
  },
  MEMBER_TABLE_EMPTY: {
    description: 'The member table is empty',
    hint: 'restart the daemon of one member, which refills the table from its trust store',
  },
  HEARTBEAT_STALE: {
    description: 'A member is online, but the leader has not sent it a heartbeat recently',
    hint: "search the leader's log for heartbeat-round-failed, and compare the clocks",
  },
  QUORUM_LOST: {
    description: 'No member that responds knows a leader',
    hint: 'check that more than half of the voters are running and can reach each other. This member may be cut off, so on another member, run: microctl doctor',
  },
  TRUST_ENTRY_OUTDATED: {
    description: 'A trust store entry differs from the member table',
    hint: "wait for two heartbeats, which correct it, and run the doctor again; if it persists, check the leader's log",
  },
  CLOCK_SKEW: {
    description: 'The clocks of two members differ',
    hint: 'on both machines, run: timedatectl set-ntp true',
  },
  CONTROL_SOCKET_UNREACHABLE: {
    description: 'The daemon is running but does not respond on its control socket',
    hint: "restart the daemon's service, and use an account that may open the control socket",
  },
  DOCTOR_CANNOT_READ_KEYS: {
    description: 'The doctor cannot read the keys that it needs to call other members',
    hint: "run the doctor with the daemon's account, for example with sudo",
  },
} as const satisfies Record<string, Problem>;

export type ProblemCode = keyof typeof PROBLEMS;
