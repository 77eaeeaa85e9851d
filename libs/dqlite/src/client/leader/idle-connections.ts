/** Keeps one connection to each node between uses, because a TLS handshake costs far more CPU time than a request. */
import { performance } from '../../timers.js';
import { DqliteConnection, type ConnectOptions } from '../connection/connection.js';

export class IdleConnections {
  readonly #expiresAt = new WeakMap<DqliteConnection, number>();
  readonly #idle = new Map<string, DqliteConnection>();
  #isClosed = false;

  /** The idle connection to `address`, if there is a usable one. The caller owns it. */
  take(address: string): DqliteConnection | undefined {
    const idle = this.#idle.get(address);
    if (idle === undefined) return undefined;
    this.#idle.delete(address);
    if (idle.isReusable && performance.now() < (this.#expiresAt.get(idle) ?? 0)) return idle;
    idle.close();
    return undefined;
  }

  /** Opens a connection that {@link keep} accepts. The caller owns it. */
  async connect(options: ConnectOptions, maxAgeMs = Infinity): Promise<DqliteConnection> {
    const connection = await DqliteConnection.connect(options);
    this.#expiresAt.set(connection, performance.now() + maxAgeMs);
    return connection;
  }

  /** Replaces the node's idle connection. A connection with a pending request is closed instead, which ends that request. */
  keep(connection: DqliteConnection): void {
    if (this.#isClosed || !connection.isReusable) return connection.close();
    this.#idle.get(connection.address)?.close();
    this.#idle.set(connection.address, connection);
  }

  /** Closes the idle connections to all other nodes. */
  keepOnly(addresses: readonly string[]): void {
    for (const [address, connection] of this.#idle) {
      if (addresses.includes(address)) continue;
      connection.close();
      this.#idle.delete(address);
    }
  }

  /** Closes the idle connections, and any that is returned later. */
  close(): void {
    this.#isClosed = true;
    this.keepOnly([]);
  }
}
