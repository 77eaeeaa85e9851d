/** Fetches the certificate of a server that is not trusted yet (protocol.md, "Bootstrap and join"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { TLSSocket } from 'node:tls';
import { MicroclusterClientError } from '../errors/client-error.js';
import { Address } from '../protocol/address.js';
import { pemOfCertificate } from '../state/certificates/inspect.js';
import { minimumTlsVersion, tlsConnector, type MemberTarget } from './endpoint.js';

/** The timeout for the connection and the handshake together, in milliseconds. */
const TIMEOUT_MS = 10_000;

/**
 * Connects to `address` and returns the server's certificate, without presenting a certificate or sending a request.
 * The server is not verified, so the caller must compare the fingerprint.
 *
 * @param address `ip:port` or `host:port`
 * @param via an `ip:port` to connect to instead of `address`
 * @returns PEM
 * @throws MicroclusterClientError `UNREACHABLE`, `TIMEOUT` after 10 s, or `ABORTED`
 */
export async function fetchPeerCertificate(
  address: string,
  signal?: AbortSignal,
  via = address,
): Promise<string> {
  return fetchCertificateOf({ address, via }, signal);
}

/** Like {@link fetchPeerCertificate}, with all options of a target. */
export async function fetchCertificateOf(
  target: Omit<MemberTarget, 'identity' | 'trusted'>,
  signal?: AbortSignal,
): Promise<string> {
  const label = Address.parse(target.address).toString();
  const timeout = timeLimit(TIMEOUT_MS);
  const either = anySignal(signal, timeout);
  const connect = tlsConnector(target, {
    rejectUnauthorized: false,
    minVersion: minimumTlsVersion(),
  });
  let socket: TLSSocket | undefined;
  try {
    socket = await connect(either);
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) {
      throw MicroclusterClientError.local('BAD_REPLY', `${label} presents no certificate`);
    }
    return pemOfCertificate(certificate.raw);
  } catch (error) {
    if (signal?.aborted === true) {
      const text = `Fetching the certificate of ${label} was aborted`;
      throw MicroclusterClientError.local('ABORTED', text, signal.reason);
    }
    if (timeout.aborted) {
      const text = `${label} did not complete a TLS handshake within ${TIMEOUT_MS} ms; check the address and the network`;
      throw MicroclusterClientError.local('TIMEOUT', text, error);
    }
    throw error;
  } finally {
    socket?.destroy();
  }
}
