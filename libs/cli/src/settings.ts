/** The settings that every command receives: the global options and the terminal. */
import type { Terminal } from './terminal.js';

export interface Settings {
  /** Absolute path of the state directory. It can be empty only for a command that works without one. */
  readonly stateDir: string;
  /** The `ip:port` of the member to query. Default: the local member, over its control socket. */
  readonly address?: string;
  /** The timeout of each request in milliseconds. 0 disables it. */
  readonly timeoutMs: number;
  /** Show each request on standard error. */
  readonly verbose: boolean;
  readonly terminal: Terminal;
  /** Aborted by Ctrl-C, and when an explicit `--timeout` expires. */
  readonly signal: AbortSignal;
}
