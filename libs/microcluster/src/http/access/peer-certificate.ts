/** Reads the client certificate of a TLS connection, once per connection. */
import { createHash, type X509Certificate } from 'node:crypto';
import { TLSSocket } from 'node:tls';
import type { Duplex } from 'node:stream';
import type { PresentedCertificate } from './decide-trust.js';

/** A presented certificate, including its PEM encoding. */
export interface PeerCertificate extends PresentedCertificate {
  readonly pem: string;
}

const known = new WeakMap<TLSSocket, PeerCertificate | undefined>();

/** The client certificate of `socket`, or `undefined` if the client presented none or the socket does not use TLS. */
export function peerCertificateOf(socket: Duplex): PeerCertificate | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;
  // Most clients present no certificate, so that result is cached too.
  if (known.has(socket)) return known.get(socket);
  const x509 = socket.getPeerX509Certificate();
  const certificate = x509 === undefined ? undefined : describe(x509);
  known.set(socket, certificate);
  return certificate;
}

function describe(x509: X509Certificate): PeerCertificate {
  return {
    fingerprint: createHash('sha256').update(x509.raw).digest('hex'),
    notBefore: new Date(x509.validFrom),
    notAfter: new Date(x509.validTo),
    pem: x509.toString(),
  };
}
