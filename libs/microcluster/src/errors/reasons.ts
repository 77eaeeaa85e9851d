/** Reasons refine generic error codes such as `FAILED`, so that a caller can act on the specific problem. */
import type { Reason } from './problem.js';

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

/** One of {@link ERROR_REASONS}. */
export type ErrorReason = keyof typeof REASONS;

/** The values of `error.reason`, each with what happened and what to do. Append-only: the names are stable. */
// The cast restores the key type, which Object.fromEntries() loses.
export const ERROR_REASONS = Object.fromEntries(
  Object.entries(REASONS).map(([name, { description, hint }]) => [name, `${description}: ${hint}`]),
) as Readonly<Record<ErrorReason, string>>;
