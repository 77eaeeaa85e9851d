/** The interface through which the router records changes. */
import type { Actor } from '../access/actor.js';

/** With `unknown`, the change may or may not have taken effect. */
export type AuditOutcome = 'succeeded' | 'failed' | 'denied' | 'unknown';

/** What a handler can say about its audit entry. Never include a secret, an SQL literal or a parameter. */
export interface AuditDetails {
  /** A dotted name, such as `member.remove`. Default: the route's `audit` option, or else its method and path. */
  readonly action?: string;
  /** What the action applies to. Default: the values of the path's parameters. */
  readonly target?: string;
  readonly detail?: string;
  /** Replaces the actor. A request without an actor, to a public route, is not recorded otherwise. */
  readonly actor?: Actor;
}

export interface AuditRecord {
  readonly actor: Actor;
  readonly action: string;
  readonly target: string | undefined;
  readonly outcome: AuditOutcome;
  /** The handler's detail and the error's code. It never has the error's message, which may quote the request. */
  readonly detail: string | undefined;
  /** The client's IP address, or `control socket`. */
  readonly source: string;
}

/** Also the injection token. */
export abstract class AuditLog {
  /** The router waits for the result before it responds. A failure is logged, and does not change the response. */
  abstract record(entry: AuditRecord): void | Promise<void>;

  /**
   * Records a change that is still running, so that it leaves a trace if the process is killed.
   *
   * @returns a function like {@link record}, which replaces that entry
   */
  abstract begin(entry: AuditRecord): AuditLog['record'];

  /** Resolves when the earlier entries are on disk, or have failed to be written. */
  abstract flush(): Promise<void>;
}
