/**
 * The entries of the catalogs in `reasons.ts` and `problems.ts`.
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
