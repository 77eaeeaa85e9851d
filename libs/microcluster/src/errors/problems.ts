/**
 * The catalog of specific problems, each with a hint. Errors, the CLI, log lines and the doctor take their advice from
 * here (see `hints.ts`).
 */
import type { Problem } from './problem.js';
import { REASONS } from './reasons.js';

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
  TIME_ZONES_DIFFER: {
    description: 'The daemons of two members run in different time zones',
    hint: "give all daemons the same zone, with timedatectl set-timezone or the service's variable TZ, and restart those that you change",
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
