/** The cluster hooks and their arguments. These comments generate `docs/reference/hooks.md`. */
import type { DaemonConfig } from '../../protocol/schemas.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { ClusterState } from './cluster-state.js';

/** The first argument of every hook. */
export interface HookContext {
  /** Aborts when the operation that runs the hook gives up, the hook reaches its time limit, or the daemon stops. */
  readonly signal: AbortSignal;
  /** The state of this member and its cluster. */
  readonly state: ClusterState;
}

/** The `--config key=value` pairs that were passed to `microctl init`. */
export type InitConfig = Readonly<Record<string, string>>;

/** A member's role before and after a heartbeat round. */
export interface RoleChange {
  readonly old: string;
  readonly new: string;
}

/** The arguments of each hook, by name. */
export interface HookArguments {
  /**
   * Before a bootstrap or join sets up this member's certificates and database. `state` has the requested name and
   * address. A failure rejects the operation.
   */
  preInit: [
    context: HookContext,
    init: { readonly bootstrap: boolean; readonly config: InitConfig },
  ];
  /** On the first member, even if it is a witness, once the database is open. A failure rolls back the bootstrap. */
  postBootstrap: [context: HookContext, config: InitConfig];
  /**
   * On a joining member, once the database is open and before the other members are notified. A failure rolls back the
   * join.
   */
  preJoin: [context: HookContext, config: InitConfig];
  /** On a joining member, as the last step. A failure rolls back the join. */
  postJoin: [context: HookContext, config: InitConfig];
  /** On every existing member after a new member has joined. A failure is logged. */
  newMember: [context: HookContext, member: TrustedMember];
  /**
   * Each time the process starts, even if the member is not initialized. The signal aborts at shutdown. A failure
   * terminates the process.
   */
  start: [context: HookContext];
  /**
   * After a bootstrap, a join or a restart, once the database is open and migrated. The member is not ready until the
   * hook returns. The signal aborts when the database is about to close. A failure terminates the process.
   */
  databaseOpen: [context: HookContext];
  /**
   * Before the database closes, if `databaseOpen` has run: at shutdown once requests have drained, and after this
   * member was removed. A failure is logged.
   */
  databaseClose: [context: HookContext];
  /** On the leader after each heartbeat round, with the roles by member name. The next round waits for the hook. */
  heartbeat: [context: HookContext, roles: ReadonlyMap<string, RoleChange>];
  /**
   * On a member that is about to be removed or reset. A failure aborts that, unless it is forced. It also runs,
   * with `force`, when a bootstrap or join is rolled back after every `preInit` hook has accepted the machine.
   */
  preRemove: [context: HookContext, options: { readonly force: boolean }];
  /** On all remaining members after a removal. The next removal waits up to `timeouts.request` for the hook, unless it is forced. */
  postRemove: [context: HookContext, options: { readonly force: boolean }];
  /** On all other members after a member has changed its configuration. */
  daemonConfigUpdate: [context: HookContext, config: DaemonConfig];
  /**
   * On every member after a backup was restored. A member that was offline runs it once it is ready again. If the
   * application has no such hook, or it fails, the member must restart. A failure is also logged and retried.
   */
  restore: [context: HookContext];
}

export type HookName = keyof HookArguments;

/** Hooks as functions. Each is optional and may be asynchronous. */
export type LifecycleHooks = {
  readonly [Name in HookName]?: (...args: HookArguments[Name]) => void | Promise<void>;
};

/** The arguments of a hook after its context. */
export type HookDetails<Name extends HookName> = HookArguments[Name] extends [
  HookContext,
  ...infer Details,
]
  ? Details
  : never;
