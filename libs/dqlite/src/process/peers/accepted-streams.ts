/**
 * Streams that the application has already accepted and authenticated. Each is piped to the node while its peer is
 * trusted.
 */
import type { Duplex } from 'node:stream';
import type { TunnelTrust } from '../../node-host.js';
import { timeLimit } from '../../time-limit.js';
import { fingerprintOfPem, type Fingerprint } from '../../transport/certificates.js';
import { Connections } from './connections.js';
import { watchLostPeer } from './watch-lost-peer.js';

/** The timeout for connecting to the node. */
const DIAL_MS = 10_000;

export class AcceptedStreams {
  readonly #connections = new Connections<Fingerprint>();
  readonly #dial: (signal: AbortSignal) => Promise<Duplex>;
  #trusted: ReadonlySet<Fingerprint> = new Set();

  /** @param dial opens a stream to the node */
  constructor(dial: (signal: AbortSignal) => Promise<Duplex>) {
    this.#dial = dial;
  }

  /** Pipes `stream` to the node. Closes it if its certificate is not trusted or the node is not running. */
  accept(stream: Duplex, peerCertificate: string): void {
    stream.on('error', () => stream.destroy());
    stream.pause();
    watchLostPeer(stream);
    void this.#join(stream, peerCertificate);
  }

  /** Replaces the trusted peers, and closes the streams of all other peers. */
  setTrust(trust: TunnelTrust | undefined): void {
    this.#trusted = new Set(trust?.trustedPeers.map(fingerprintOfPem));
    this.#connections.closeWhere((fingerprint) => !this.#trusted.has(fingerprint));
  }

  /** Closes all streams before a planned stop. See {@link Connections.drainClients}. */
  async drain(): Promise<void> {
    await this.#connections.drainClients();
    this.closeAll();
  }

  closeAll(): void {
    this.#connections.closeWhere(() => true);
  }

  async #join(stream: Duplex, peerCertificate: string): Promise<void> {
    try {
      const fingerprint = fingerprintOfPem(peerCertificate);
      const local = await this.#dial(timeLimit(DIAL_MS));
      if (!this.#trusted.has(fingerprint) || stream.destroyed) {
        local.destroy();
        stream.destroy();
        return;
      }
      this.#connections.join(fingerprint, stream, local);
    } catch {
      stream.destroy();
    }
  }
}
