/** The responses of the status routes. Times are RFC 3339, and a value that is not available is `null`. */

/** The state of the cluster as one member sees it: the response to `GET /core/1.0/overview`. */
export interface Overview {
  /** When the serving member collected the state, by its own clock. */
  readonly time: string;
  /** The name of the serving member. */
  readonly member: string;
  readonly initialized: boolean;
  /** `true` while the application is held back until a backup is restored. Absent otherwise. */
  readonly awaits_restore?: boolean;
  /** The name of the leader. */
  readonly leader: string | null;
  readonly quorum: OverviewQuorum;
  /** Sorted by name. Empty before initialization. */
  readonly members: readonly OverviewMember[];
  /** The doctor's findings, in the order in which to act on them. */
  readonly problems: readonly Problem[];
  /** The rolling upgrade in progress. */
  readonly upgrade: OverviewUpgrade | null;
  /** `null` without a leader. */
  readonly releases: OverviewReleases | null;
  /** In bytes. At `limit`, the first member lacks memory and rejects new rows. */
  readonly database: { readonly size: number | null; readonly limit: number | null };
  /** The names of the running members that have a copy of the data, and are not behind. */
  readonly copies: readonly string[];
  /** Empty without a virtual address, and longer than one if the members' settings differ. */
  readonly virtual_addresses: readonly OverviewVirtualAddress[];
}

export interface OverviewVirtualAddress {
  readonly address: string;
  /** The names of the responding members that hold it. There should be exactly one. */
  readonly holders: readonly string[];
}

export interface OverviewQuorum {
  readonly members: number;
  /** The number of members with the status `online`. */
  readonly online: number;
  readonly voters: number;
  /** The number of voters that the serving member reaches, and whose database process runs. */
  readonly voters_online: number;
  /** The number of voters in a quorum. */
  readonly needed: number;
  /** Whether the serving member reaches enough voters, and they have a leader. If not, it may itself be cut off. */
  readonly has_quorum: boolean;
  /** The number of voters that can fail at once without a loss of quorum. Only voters that store new entries in time, and reach each other, count. */
  readonly tolerated: number;
}

/**
 * - `online`: the member responds, and its database is open.
 * - `offline`: no member that the serving member can ask reaches it.
 * - `unreachable`: the serving member cannot reach it, but another member can.
 * - `starting`: the member responds, but its database is not available yet.
 * - `waiting`: the member waits for the upgrade of other members, or for a rollback.
 */
export type MemberStatus = 'online' | 'offline' | 'unreachable' | 'starting' | 'waiting';

/** `version`, `engine` and `management_url` keep their last known values while a member does not respond. */
export interface OverviewMember {
  readonly name: string;
  readonly address: string;
  /** `voter`, `stand-by`, `spare`, `PENDING` during a join, or empty if it is unknown. */
  readonly role: string;
  /** `true` for a member that votes, but does not run the application. Absent for other members. */
  readonly witness?: boolean;
  readonly status: MemberStatus;
  /**
   * What is wrong with an `online` member: `not-ready` if it fails a readiness check, `behind` if it does not store new
   * entries in time, or `slow` if its report timed out. Absent for a healthy member.
   */
  readonly condition?: string;
  /** Present while a running member does not store new entries in time. `missing_bytes` falls as it catches up. */
  readonly lag?: {
    readonly ms: number;
    readonly missing_bytes: number;
    readonly loading_snapshot: boolean;
  };
  /** The cluster hooks that the member is running, such as `preRemove`. Absent if there are none. */
  readonly running_hooks?: readonly string[];
  /** The reason for the status and the condition, and the running hooks, without a final period. Empty if there is nothing to add. */
  readonly detail: string;
  readonly version: string | null;
  /** The number of the application's migrations. */
  readonly schema_version: number | null;
  /** For example `libdqlite 1.18.7 (pinned)`, or `sqlite` for the embedded engine. */
  readonly engine: string | null;
  readonly last_heartbeat: string | null;
  /** The file system of the state directory, in bytes. */
  readonly disk: { readonly free: number; readonly total: number } | null;
  /** In bytes: what the daemon and its database process use, what they can still allocate, and what the machine or container has. */
  readonly memory: {
    readonly used: number;
    readonly available: number;
    readonly total: number;
  } | null;
  /** The earliest expiry among the member's certificates. */
  readonly certificate_expires_at: string | null;
  readonly management_url: string | null;
}

/** A finding of the doctor, with an identity and a start time. */
export interface Problem {
  /** Stays the same while the problem lasts, even if its text changes. */
  readonly id: string;
  readonly severity: 'critical' | 'warning' | 'info';
  readonly check: string;
  /** The name of the affected member; empty if the problem concerns the whole cluster. */
  readonly member: string;
  readonly problem: string;
  /** What to do, as text for the operator. */
  readonly repair: string;
  /** When a member first saw the problem, by the serving member's clock. */
  readonly since: string;
  /** The automatic repair, which `POST /core/1.0/doctor/repairs/{id}` applies. */
  readonly fix: ProblemFix | null;
  /** How the console offers the repair. `null` if it has no action for it. */
  readonly console: ConsoleRepair | null;
}

/** A repair for an operator who has a browser, but no shell. */
export interface ConsoleRepair {
  /** Replaces the text of the repair, to omit the commands that the actions replace. */
  readonly advice?: string | undefined;
  readonly actions: readonly ConsoleAction[];
}

/** A page or a dialog of the console. The console ignores a kind that only a newer release knows. */
export interface ConsoleAction {
  /** `repair` and `rotate-cluster-certificate` apply the problem's `fix`. */
  readonly kind:
    | 'repair'
    | 'rotate-cluster-certificate'
    | 'install-certificate'
    | 'add-member'
    | 'remove-member'
    | 'set-virtual-address'
    | 'set-backup-destination'
    | 'restore-backup'
    | 'start-empty'
    | 'open-members'
    | 'open-backups'
    | 'open-updates'
    | 'open-queue'
    | 'open-schedule';
  /** The name of the member, the queue or the scheduled job. */
  readonly target?: string | undefined;
}

export interface ProblemFix {
  readonly id: string;
  /** One clause, for example `add n2 to the trust store of 10.0.0.1:8443`. */
  readonly description: string;
  /** The scope that the repair requires. */
  readonly scope: string;
  /** The equivalent command, if it is not `microctl doctor --fix`. */
  readonly command?: string;
  /** The side effects, in sentences. Show them before the repair. */
  readonly warning?: string;
  /** `true` if the repair ends all sessions. Absent otherwise. */
  readonly ends_sessions?: boolean;
}

export interface OverviewUpgrade {
  readonly members: readonly {
    readonly name: string;
    readonly upgraded: boolean;
    /** `serving`, `starting`, `waiting`, `failed`, `down` or `unknown`. */
    readonly activity: string;
  }[];
}

/** How the members' releases relate to each other and to the database. */
export interface OverviewReleases {
  /** `current`, `starting`, `mixed`, `rolled-back`, `contract-pending`, `contract-failed`, `waiting` or `failed`. */
  readonly state: string;
  /** Whether an older release serves, or one with fewer migrations could. `oldest_compatible` has the limits. */
  readonly rollback_possible: boolean;
  /** The application comes first. */
  readonly schemas: readonly OverviewSchema[];
  /** The members that lack API extensions which another member has. */
  readonly missing_extensions: readonly {
    readonly name: string;
    readonly extensions: readonly string[];
  }[];
  /** The same facts as text for the operator, without final periods. */
  readonly details: readonly { readonly label: string; readonly text: string }[];
}

/** The migrations of the application or of one library. */
export interface OverviewSchema {
  /** The name of the library's feature; empty for the application. */
  readonly feature: string;
  readonly applied: number;
  /** The fewest migrations that a release needs in order to use the database. */
  readonly oldest_compatible: number;
  /** The number of migrations that each member had at its last start. */
  readonly members: readonly { readonly name: string; readonly version: number }[];
  readonly pending: readonly {
    readonly version: number;
    readonly name: string;
    /** `expand`, `contract` or `unmarked`. If no responding member has it, `unknown`, with an empty name. */
    readonly kind: string;
  }[];
}

/** A new diagnosis by the serving member: the response to `GET /core/1.0/doctor`. */
export interface DoctorReport {
  /** The name of the serving member. */
  readonly member: string;
  /** How many members were checked. */
  readonly members: number;
  readonly problems: readonly Problem[];
  /** The engines of the members that have reported one. */
  readonly engines: readonly { readonly member: string; readonly engine: string }[];
  /** As in {@link Overview}. */
  readonly releases: OverviewReleases | null;
}
