/**
 * Keep-alive connections to other members. A connection is reused as long as the credentials of both sides are
 * unchanged.
 */
import { isDeepStrictEqual } from 'node:util';
import { KeepAliveConnection } from '../../client/http-connection.js';

interface Entry {
  readonly credentials: readonly string[];
  readonly connection: KeepAliveConnection;
}

export class PeerConnectionPool {
  private readonly entries = new Map<string, Entry>();
  private isClosed = false;

  /**
   * Returns the keep-alive connection to the member at `address`.
   *
   * @param credentials the inputs of its TLS handshake. If any has changed, the connection is replaced.
   * @param members the addresses of all members. Connections to other addresses are closed.
   * @returns `undefined` if there is no such member, or after {@link close}. Each call then opens a separate
   * connection.
   */
  to(
    address: string,
    credentials: readonly string[],
    members: ReadonlySet<string>,
  ): KeepAliveConnection | undefined {
    for (const known of this.entries.keys()) if (!members.has(known)) this.drop(known);
    if (this.isClosed || !members.has(address)) return undefined;
    const known = this.entries.get(address);
    if (known !== undefined && isDeepStrictEqual(known.credentials, credentials))
      return known.connection;
    this.drop(address);
    const connection = new KeepAliveConnection();
    this.entries.set(address, { credentials, connection });
    return connection;
  }

  /** Closes idle connections now, and the others when their calls finish. Idempotent. */
  close(): void {
    this.isClosed = true;
    for (const address of this.entries.keys()) this.drop(address);
  }

  private drop(address: string): void {
    this.entries.get(address)?.connection.close();
    this.entries.delete(address);
  }
}
