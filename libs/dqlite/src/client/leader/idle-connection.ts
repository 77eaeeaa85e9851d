/** Keeps one connection between uses, because a TLS handshake costs far more CPU time than a request. */
import { performance } from '../../timers.js';
import { DqliteConnection, type ConnectOptions } from '../connection/connection.js';

/** Only a new connection verifies the server's certificate, which may have been rotated. */
const MAX_AGE_MS = 60_000;

export class IdleConnection {
  readonly #expiresAt = new WeakMap<DqliteConnection, number>();
  #idle: DqliteConnection | undefined;
  #isClosed = false;

  /** The idle connection if it leads to `options.address`, or a new one. The caller owns it. */
  async takeOrConnect(options: ConnectOptions): Promise<DqliteConnection> {
    const idle = this.#idle;
    if (idle?.address === options.address) {
      this.#idle = undefined;
      if (idle.isReusable && performance.now() < (this.#expiresAt.get(idle) ?? 0)) return idle;
      idle.close();
    }
    const connection = await DqliteConnection.connect(options);
    this.#expiresAt.set(connection, performance.now() + MAX_AGE_MS);
    return connection;
  }

  /** Replaces the idle connection. A connection with a pending request is closed instead, which ends that request. */
  keep(connection: DqliteConnection): void {
    if (this.#isClosed || !connection.isReusable) return connection.close();
    this.#idle?.close();
    this.#idle = connection;
  }

  close(): void {
    this.#isClosed = true;
    this.#idle?.close();
  }
}
