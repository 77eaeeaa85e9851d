/** The certificate properties that the transport needs: fingerprint, DNS name and validity period. */
import { X509Certificate } from 'node:crypto';
import { currentDate } from '../timers.js';

/** Lower-case hexadecimal SHA-256 of the DER form. */
export type Fingerprint = string;

/** Far more than the certificates of a cluster. The limits bound the memory that a client's certificates can take. */
const MAX_CACHED = 512;
const MAX_CACHED_LENGTH = 16_384;
const cache = new Map<string, X509Certificate>();

/**
 * Parses the first certificate in `pem`, and caches the result. Parsing takes about 0.3 ms, and each heartbeat and each
 * change of the trust store names the certificates of all members.
 *
 * @throws Error if there is no certificate
 */
export function parseCertificate(pem: string): X509Certificate {
  let certificate = cache.get(pem);
  if (certificate !== undefined) return certificate;
  certificate = new X509Certificate(pem);
  if (cache.size >= MAX_CACHED) cache.clear();
  if (pem.length <= MAX_CACHED_LENGTH) cache.set(pem, certificate);
  return certificate;
}

/** The fingerprint of a parsed certificate. */
export function fingerprintOf(certificate: X509Certificate): Fingerprint {
  return certificate.fingerprint256.replaceAll(':', '').toLowerCase();
}

/** Fingerprint of a PEM certificate. @throws when it cannot be parsed */
export function fingerprintOfPem(pem: string): Fingerprint {
  return fingerprintOf(parseCertificate(pem));
}

/** Whether `now`, in milliseconds since the epoch, is within the certificate's validity period. */
export function isWithinDates(
  certificate: X509Certificate,
  now: number = currentDate().getTime(),
): boolean {
  return Date.parse(certificate.validFrom) <= now && now <= Date.parse(certificate.validTo);
}

/** The subject alternative names, as in `DNS:a, IP Address:b`. Empty if the extension is missing or malformed. */
export function alternativeNamesOf(certificate: X509Certificate): string {
  try {
    return certificate.subjectAltName ?? '';
  } catch {
    // Node throws for a malformed extension.
    return '';
  }
}

/** The first DNS name in the subject alternative names; undefined when there is none. */
export function firstDnsName(certificate: X509Certificate): string | undefined {
  return /(?:^|, )DNS:(?<name>[^,"]+)/.exec(alternativeNamesOf(certificate))?.groups?.['name'];
}
