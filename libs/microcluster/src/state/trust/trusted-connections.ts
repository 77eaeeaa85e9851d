/** Closes a connection, inbound or outbound, when the certificate that authenticated it is no longer trusted. */
import type { Duplex } from 'node:stream';
import { repeat } from '@microcluster/dqlite/internal/timers';

/** No event announces that a certificate has expired, so connections are also checked at this interval. */
const CHECK_INTERVAL_MS = 1_000;

/** The connections of the daemon's process. The database process gets the same trust list, and closes its own. */
export class TrustedConnections {
  readonly #open = new Map<Duplex, () => boolean>();
  readonly #held = new WeakSet<Duplex>();
  #stopChecks: (() => void) | undefined;

  /** Keeps `stream` open only while `isTrusted` returns true. Does nothing if it is already tracked. */
  track(stream: Duplex, isTrusted: () => boolean): void {
    if (stream.destroyed || this.#open.has(stream)) return;
    this.#open.set(stream, isTrusted);
    this.#stopChecks ??= repeat(() => this.closeUntrusted(), CHECK_INTERVAL_MS);
    stream.once('close', () => {
      this.#open.delete(stream);
      if (this.#open.size > 0) return;
      this.#stopChecks?.();
      this.#stopChecks = undefined;
    });
  }

  /** Keeps `stream` open regardless of trust, until the returned function is called. */
  hold(stream: Duplex): () => void {
    this.#held.add(stream);
    return () => {
      this.#held.delete(stream);
      this.closeUntrusted();
    };
  }

  /** Call it after each change of trust. */
  closeUntrusted(): void {
    for (const [stream, isTrusted] of this.#open) {
      if (!this.#held.has(stream) && !isTrusted()) stream.destroy();
    }
  }
}
