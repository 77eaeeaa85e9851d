/** A client of one member that classifies the outcome of each request. */
import { overSocket } from '../../../scripts/demo/requests.mjs';

/** The client's timeout. The member may still execute the request afterwards. */
const CLIENT_TIMEOUT_MS = 12_000;

/** Error codes that guarantee that the request had no effect (`docs/develop/retry-safely.md`). */
const NOTHING_WAS_DONE = new Set([
  'NO_LEADER',
  'NOT_LEADER',
  'LEADERSHIP_LOST',
  'CONNECTION_LOST',
  'BUSY',
  'BUSY_SNAPSHOT',
  'READ_NOT_RETRIED',
  'LOCAL_READ_ABORTED',
  'READS_UNCONFIRMED',
  'TRANSACTION_ENDED',
  'TIMEOUT',
  'ABORTED',
  'CLOSED',
  'NOT_OPEN',
  'CONSTRAINT',
  'DISK_FULL',
  'DATABASE_NOT_OPEN',
  'NOT_INITIALISED',
  'NOT_READY',
  'SHUTTING_DOWN',
  'LOCK_TIMEOUT',
  'LEASE_LOST',
]);

export type Reply =
  | { readonly outcome: 'ok'; readonly value: unknown }
  | { readonly outcome: 'failed' | 'unknown'; readonly reason: string };

/** The parts of a member that a session uses. */
export interface Endpoint {
  readonly host: number;
  readonly daemon: { readonly socketPath: string };
}

export class Session {
  constructor(
    readonly client: number,
    readonly member: Endpoint,
    private readonly timeoutMs = CLIENT_TIMEOUT_MS,
  ) {}

  /** Sends one request to the workload called `path`. */
  async request(path: string, body: unknown): Promise<Reply> {
    const { socketPath } = this.member.daemon;
    const url = `/1.0/workload/${path}`;
    try {
      const response = await overSocket(socketPath, 'POST', url, body, this.timeoutMs);
      if (response.status === 200) return { outcome: 'ok', value: response.metadata };
      const reason = `${response.status} ${response.code} ${response.error}`;
      return { outcome: NOTHING_WAS_DONE.has(response.code) ? 'failed' : 'unknown', reason };
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return { outcome: wasNotSent(error) ? 'failed' : 'unknown', reason };
    }
  }
}

/** The connection failed, so the request was never sent. */
function wasNotSent(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error && error.syscall === 'connect';
}
