/** Checks validity periods: warns before a certificate expires, and suggests a remedy for one that is not valid. */
import { X509Certificate } from 'node:crypto';
import { hintFor } from '../../errors/hints.js';
import type { EventLogger } from '../../errors/log-events.js';
import { expiryOf } from '../../state/certificates/inspect.js';

/** Warnings begin this many days before expiry. */
export const WARNING_DAYS = 30;

/** A PEM certificate and its name in `PUT cluster/certificates/{name}`. */
export interface NamedCertificate {
  readonly name: string;
  readonly certificate: string;
}

/** A certificate that is stored in a file. */
export interface CertificateFile extends NamedCertificate {
  readonly file: string;
}

/** A certificate that expires soon. */
export interface ExpiryWarning {
  readonly name: string;
  readonly expires: Date;
  /** Whole days until expiry; negative if it has expired. */
  readonly days: number;
}

/** A certificate that is outside its validity period. */
export interface DateFault {
  readonly name: string;
  readonly kind: 'expired' | 'not-yet-valid';
  /** Describes the problem, including the file, the certificate's date and the local time. */
  readonly problem: string;
  readonly todo: string;
}

/** Returns the certificates that expire within {@link WARNING_DAYS}, the most urgent first. Pure. */
export function expiryWarnings(
  certificates: readonly NamedCertificate[],
  now: Date,
): ExpiryWarning[] {
  return certificates
    .map(({ name, certificate }) => ({
      name,
      expires: expiryOf(certificate),
      days: daysLeft(certificate, now),
    }))
    .filter(({ days }) => days < WARNING_DAYS)
    .toSorted((a, b) => a.days - b.days);
}

/** Whole days until a certificate expires; negative if it has expired. */
export function daysLeft(certificate: string, now: Date): number {
  return Math.floor((expiryOf(certificate).getTime() - now.getTime()) / 86_400_000);
}

/** Returns the certificates that are outside their validity period, which makes members reject each other. Pure. */
export function dateFaults(certificates: readonly CertificateFile[], now: Date): DateFault[] {
  return certificates.flatMap(({ name, certificate, file }): DateFault[] => {
    const parsed = new X509Certificate(certificate);
    const [from, to] = [new Date(parsed.validFrom), new Date(parsed.validTo)];
    const clock = `the clock of this machine says ${now.toISOString()}`;
    if (now < from) {
      const problem = `the certificate ${file} is valid only from ${from.toISOString()}, and ${clock}`;
      return [{ name, kind: 'not-yet-valid', problem, todo: hintFor('CERTIFICATE_NOT_YET_VALID') }];
    }
    if (now > to) {
      const problem = `the certificate ${file} expired on ${to.toISOString()}, and ${clock}`;
      return [{ name, kind: 'expired', problem, todo: expiryRemedy(name) }];
    }
    return [];
  });
}

/** Logs each certificate that needs attention. An invalid one locks members out, so it is logged as an error. */
export function logExpiry(
  certificates: readonly CertificateFile[],
  now: Date,
  logger: EventLogger,
): void {
  const faults = dateFaults(certificates, now);
  for (const { name, kind, problem, todo } of faults) {
    logger.error({ event: `certificate-${kind}`, certificate: name, problem, todo });
  }
  const valid = certificates.filter(({ name }) => !faults.some((fault) => fault.name === name));
  for (const { name, expires, days } of expiryWarnings(valid, now)) {
    const fields = { certificate: name, expires: expires.toISOString(), days };
    logger.warn({ event: 'certificate-expires-soon', ...fields });
  }
}

/** Rotation cannot be automatic here, because no peer trusts a member whose certificate has expired. */
function expiryRemedy(name: string): string {
  switch (name) {
    case 'server':
      return hintFor('MEMBER_CERTIFICATE_EXPIRED');
    case 'cluster':
      return hintFor('CLUSTER_CERTIFICATE_EXPIRED');
    default:
      return hintFor('SERVER_CERTIFICATE_EXPIRED', { name });
  }
}
