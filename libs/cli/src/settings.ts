/** The settings that every command receives: the global options and the terminal. */
import type { RemoteMicrocluster } from '@microcluster/nest/client';
import type { Terminal } from './terminal.js';

export interface Settings {
  /** Absolute path of the state directory. It is empty with `--url`, and can be for a command that needs no daemon. */
  readonly stateDir: string;
  /** The member that `--url` names. */
  readonly remote?: RemoteMicrocluster;
  /** The `ip:port` of the member to query. Default: the local member, over its control socket. */
  readonly address?: string;
  /** The timeout of each request in milliseconds. 0 disables it. */
  readonly timeoutMs: number;
  /** Whether the operator has passed `--timeout`, which the hooks of a join or removal can then use. */
  readonly hasTimeout?: boolean;
  /** Show each request on standard error. */
  readonly verbose: boolean;
  readonly terminal: Terminal;
  /** Aborted by Ctrl-C, and when an explicit `--timeout` expires. */
  readonly signal: AbortSignal;
}
