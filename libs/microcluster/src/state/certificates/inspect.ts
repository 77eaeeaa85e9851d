/** Inspects certificates: DER, fingerprint, names, validity period, and whether a private key matches. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  sign,
  verify,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import {
  alternativeNamesOf,
  parseCertificate as parsePem,
} from '@microcluster/dqlite/internal/dialing';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { certificateBlocks, labelsIn, privateKeyIn } from '../../protocol/pem.js';

/**
 * The DER bytes of the first certificate in `pem`.
 *
 * @throws InvalidValueError if there is no certificate
 */
export function certificateDer(pem: string): Buffer {
  return parseCertificate(pem).raw;
}

/**
 * The lower-case hex SHA-256 of the DER, which identifies a certificate throughout the protocol (protocol.md, "TLS").
 */
export function fingerprintOf(certificate: string | Buffer): string {
  const der = typeof certificate === 'string' ? certificateDer(certificate) : certificate;
  return createHash('sha256').update(der).digest('hex');
}

/** Whether two PEM strings start with the same certificate, ignoring formatting and any other blocks. */
export function isSameCertificate(pem: string, other: string): boolean {
  return fingerprintOf(pem) === fingerprintOf(other);
}

/**
 * Identifies a key pair by the lower-case hex SHA-256 of its public key, given either its certificate or its private
 * key. A renewed certificate with the same key has the same ID. Returns `undefined` if `pem` contains neither.
 */
export function publicKeyIdOf(pem: string): string | undefined {
  try {
    const [part = privateKeyIn(pem)] = certificateBlocks(pem);
    const key = createPublicKey(part).export({ type: 'spki', format: 'der' });
    return createHash('sha256').update(key).digest('hex');
  } catch {
    return undefined;
  }
}

/** The attributes of the subject, such as `O=LXD`. */
export function subjectOf(pem: string): readonly string[] {
  // Contrary to its type, an empty subject is undefined on Node 26.8.
  const { subject } = parseCertificate(pem);
  return subject ? subject.split('\n') : [];
}

/** The DNS names in the subject alternative name extension, in order. */
export function dnsNamesOf(pem: string): string[] {
  return splitAlternativeNames(alternativeNamesOf(parseCertificate(pem))).flatMap((entry) =>
    entry.startsWith('DNS:') ? [unquote(entry.slice('DNS:'.length))] : [],
  );
}

/** The IP addresses in the subject alternative name extension, in order. */
export function ipAddressesOf(pem: string): string[] {
  return splitAlternativeNames(alternativeNamesOf(parseCertificate(pem))).flatMap((entry) => {
    const ip = /^IP Address:(.+)/.exec(entry)?.[1];
    // OpenSSL writes every group of an IPv6 address, and a URL has the usual short form.
    return ip === undefined ? [] : (URL.parse(`http://[${ip}]`)?.hostname.slice(1, -1) ?? ip);
  });
}

/** Whether `now` is within the certificate's validity period, including both ends. */
export function isWithinValidity(certificate: string | Buffer, now: Date = currentDate()): boolean {
  const parsed = parseCertificate(certificate);
  return (
    Date.parse(parsed.validFrom) <= now.getTime() && now.getTime() <= Date.parse(parsed.validTo)
  );
}

/** The certificate's expiry time. */
export function expiryOf(pem: string): Date {
  return new Date(parseCertificate(pem).validTo);
}

/**
 * Describes why a certificate and a private key cannot be used together.
 *
 * @returns `undefined` if they match
 */
export function keyPairProblem(pair: {
  readonly certificate: string;
  readonly privateKey: string;
}): string | undefined {
  let certificate: X509Certificate;
  try {
    certificate = parseCertificate(pair.certificate);
  } catch {
    const otherLabels = labelsIn(pair.certificate).filter(
      (label) => !label.endsWith('CERTIFICATE'),
    );
    const instead = otherLabels.length === 0 ? '' : `; the file contains ${otherLabels.join(', ')}`;
    return `the certificate is not an X.509 certificate in PEM${instead}`;
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(pair.privateKey);
  } catch {
    // Do not pass on the parser's message, which may quote the key.
    return pair.privateKey.includes('ENCRYPTED')
      ? 'the private key is encrypted; remove its passphrase with openssl pkey'
      : 'the private key is not in PEM format';
  }
  if (certificate.checkPrivateKey(key)) {
    return signsFor(key, certificate) ? undefined : 'the private key is damaged';
  }
  const position = certificateBlocks(pair.certificate).findIndex((pem) => belongsTo(pem, key));
  return position > 0
    ? `the certificate that matches the private key is number ${position + 1} in its file; put it first, ` +
        'followed by its CA certificates'
    : 'the private key does not belong to the certificate';
}

/** Whether a certificate names itself as its issuer, but does not match its own signature. */
export function hasBrokenSelfSignature(pem: string): boolean {
  const certificate = parseCertificate(pem);
  return certificate.subject === certificate.issuer && !certificate.verify(certificate.publicKey);
}

/** `checkPrivateKey` compares only the public part that a key file also has. */
function signsFor(key: KeyObject, { publicKey, raw }: X509Certificate): boolean {
  try {
    return verify(null, raw, publicKey, sign(null, raw, key));
  } catch {
    // The handshake check explains a type of key that cannot sign.
    return true;
  }
}

function belongsTo(pem: string, key: KeyObject): boolean {
  try {
    return new X509Certificate(pem).checkPrivateKey(key);
  } catch {
    return false;
  }
}

/** A DER certificate as PEM, 64 columns, with a trailing newline. */
export function pemOfCertificate(der: Buffer): string {
  return parseCertificate(der).toString();
}

function parseCertificate(certificate: string | Buffer): X509Certificate {
  try {
    return typeof certificate === 'string'
      ? parsePem(certificate)
      : new X509Certificate(certificate);
  } catch (cause) {
    throw new InvalidValueError(
      'Failed to decode certificate: send one X.509 certificate as PEM.',
      { cause },
    );
  }
}

/** Splits Node's `DNS:a, IP Address:b` format. Node writes names with special characters as JSON strings. */
function splitAlternativeNames(text: string): string[] {
  return text.match(/(?:[^,"]|"(?:[^"\\]|\\.)*")+/g)?.map((entry) => entry.trim()) ?? [];
}

function unquote(name: string): string {
  if (!name.startsWith('"')) return name;
  const value: unknown = JSON.parse(name);
  return typeof value === 'string' ? value : name;
}
