/** The certificates that a node accepts from clients and from servers. The owner of the trust store provides them. */
import type { X509Certificate } from 'node:crypto';
import type { TunnelTrust } from '../../node-host.js';
import { currentDate } from '../../timers.js';
import {
  fingerprintOf,
  fingerprintOfPem,
  isWithinDates,
  type Fingerprint,
} from '../../transport/certificates.js';

/** A trust list, parsed once. */
export class Trust {
  readonly source: TunnelTrust;
  readonly #peers: ReadonlySet<Fingerprint>;
  readonly #servers: ReadonlySet<Fingerprint>;

  /** @throws Error if a certificate cannot be parsed, in which case the whole list is rejected */
  constructor(source: TunnelTrust) {
    this.source = source;
    this.#peers = new Set(source.trustedPeers.map(fingerprintOfPem));
    this.#servers = new Set(source.trustedServers.map(fingerprintOfPem));
    // Parsed only for validation: an invalid key pair must not replace a valid one.
    for (const identity of [source.identity, source.serving]) {
      fingerprintOfPem(identity.certificate);
    }
  }

  /** Whether a connection that presented this certificate is accepted now. */
  accepts(certificate: X509Certificate, now: number = currentDate().getTime()): boolean {
    return this.#peers.has(fingerprintOf(certificate)) && isWithinDates(certificate, now);
  }

  trustsPeer(fingerprint: Fingerprint): boolean {
    return this.#peers.has(fingerprint);
  }

  trustsServer(fingerprint: Fingerprint): boolean {
    return this.#servers.has(fingerprint);
  }

  /** Whether every peer in `earlier` is still trusted. */
  keepsPeersOf(earlier: Trust): boolean {
    return [...earlier.#peers].every((peer) => this.#peers.has(peer));
  }
}
